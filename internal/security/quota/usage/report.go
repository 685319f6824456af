package usage

import (
	"cmp"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/quota"
)

// ReportMax is how many accounts a broker tells others about, those that it gave the most.
const ReportMax = 1_000

// Report is what a broker has lately given of one account.
type Report struct {
	ID ID
	quota.Use
}

// Report returns what this broker has given since the last call, for the other brokers. brokers is
// how many there are, with this one.
func (b *Book) Report(brokers int, now time.Time) (list []Report) {
	b.brokers.Store(int64(brokers))
	b.mu.Lock()
	defer b.mu.Unlock()
	passed := 1.0
	if !b.reported.IsZero() {
		passed = max(passed, now.Sub(b.reported).Seconds())
	}
	b.reported = now
	for id, a := range b.accounts {
		if use, ok := a.take(); ok {
			use.Given /= passed
			list = append(list, Report{id, use})
		}
	}
	slices.SortFunc(list, func(x, y Report) int { return cmp.Compare(y.Given, x.Given) })
	return list[:min(len(list), ReportMax)]
}

// take returns what was given since the last call. ok is false where that is nothing, or nothing
// that concerns others.
func (a *Account) take() (use quota.Use, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	use, a.given = a.given, quota.Use{}
	return use, a.brokers != nil && use != quota.Use{}
}

// Hear takes the report of another broker. Accounts that nobody uses here do not matter.
func (b *Book) Hear(from kafka.BrokerID, reports []Report, now time.Time) {
	for _, r := range reports {
		b.mu.Lock()
		a := b.accounts[r.ID]
		b.mu.Unlock()
		if a != nil {
			a.hear(heard{from, r.Use, now})
		}
	}
}

func (a *Account) hear(h heard) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if i := slices.IndexFunc(a.others, func(o heard) bool { return o.from == h.from }); i >= 0 {
		a.others[i] = h
	} else {
		a.others = append(a.others, h)
	}
}
