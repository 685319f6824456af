package userstats

import (
	"slices"
	"time"
)

const (
	// FailuresKept is how long after its latest failure a series of failed logins ends.
	FailuresKept = time.Hour
	// failuresMin is the number of failures from which a user's logins keep failing.
	failuresMin = 3
	// successesMax is of how many addresses a broker keeps the latest successful login of one user.
	successesMax = 32
)

// Failures is a series of failed logins of one user. Whoever knows the user's name can cause one, so it must never
// raise an alert or change an exit status.
type Failures struct {
	Count int64     `json:"count"`
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	// Address and Listener are those of the latest failure.
	Address  string `json:"address"`
	Listener string `json:"listener"`
}

// KeepFailing reports whether there are more failures than a mistyped password explains.
func (f Failures) KeepFailing() bool { return f.Count >= failuresMin }

func (f Failures) plus(more Failures) Failures {
	if f.Count == 0 {
		return more
	}
	if more.Count == 0 {
		return f
	}
	if more.Last.After(f.Last) {
		f, more = more, f
	}
	f.Count += more.Count
	if more.First.Before(f.First) {
		f.First = more.First
	}
	return f
}

// Success is the latest successful login of a user from one address.
type Success struct {
	Address string    `json:"address"`
	At      time.Time `json:"at"`
}

func (s Success) resolves(f Failures) bool { return s.Address == f.Address && s.At.After(f.Last) }

// FailureLog follows the failed logins of one user on one broker. The zero value has none.
type FailureLog struct {
	series Failures
	// isResolved is true if the address of the latest failure has logged in since. A login from elsewhere resolves
	// nothing, because applications share users, and only one of them may have an old password.
	isResolved bool
	// successes can resolve the failures on other brokers. It has the oldest first.
	successes []Success
}

// Failed records a failed login.
func (l *FailureLog) Failed(address, listener string, now time.Time) {
	if l.hasEnded(now) {
		l.series = Failures{First: now}
	}
	l.series.Count++
	l.series.Last, l.series.Address, l.series.Listener = now, address, listener
	l.isResolved = false
}

// Succeeded records a successful login.
func (l *FailureLog) Succeeded(address string, now time.Time) {
	if address == l.series.Address {
		l.isResolved = true
	}
	l.successes = slices.DeleteFunc(l.successes, func(s Success) bool { return s.Address == address })
	if len(l.successes) == successesMax {
		l.successes = slices.Delete(l.successes, 0, 1)
	}
	l.successes = append(l.successes, Success{address, now})
}

// Successes returns the logins that are recent enough to resolve a series of failures.
func (l *FailureLog) Successes(now time.Time) []Success {
	return slices.DeleteFunc(slices.Clone(l.successes), func(s Success) bool { return now.Sub(s.At) > FailuresKept })
}

// Current returns the series of failures, or none if it has ended or is resolved.
func (l *FailureLog) Current(now time.Time) Failures {
	if l.isResolved || l.hasEnded(now) {
		return Failures{}
	}
	return l.series
}

func (l *FailureLog) hasEnded(now time.Time) bool { return now.Sub(l.series.Last) > FailuresKept }
