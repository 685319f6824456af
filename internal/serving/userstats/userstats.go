// Package userstats describes what each user has done on a broker, and adds up the reports of a cluster's brokers. It
// covers bytes, requests, throttle time, connections and logins. Package userstatssvc does the counting.
package userstats

import (
	"strings"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// UsersMax is how many users one broker counts separately.
	UsersMax = 1000
	// Others is the name under which all further users are counted together.
	Others = "(others)"
	// RateWindow is the period over which a byte rate is averaged.
	RateWindow = 10 * time.Second
)

// NameOf returns the name under which a user is reported. That is the user's own name, except that a user called
// Others keeps "User:" in front, and so does a user whose name could be taken for such a result.
func NameOf(user string) string {
	rest := user
	for strings.HasPrefix(rest, "User:") {
		rest = strings.TrimPrefix(rest, "User:")
	}
	if rest == Others {
		return "User:" + user
	}
	return user
}

// UserOf is the inverse of NameOf.
func UserOf(name string) string {
	user := strings.TrimPrefix(name, "User:")
	if NameOf(user) == name {
		return user
	}
	return name
}

// Report is what one broker has counted.
type Report struct {
	Broker kafka.BrokerID `json:"broker"`
	Since  time.Time      `json:"since"` // Since is when the broker started.
	// Users is sorted by name, and always includes Others.
	Users []User `json:"users"`
	// Replaced sums up the users that had to make room for new ones. It is not part of Others, because Prometheus would
	// take the jump of that counter for traffic.
	Replaced Counts `json:"replaced"`
	// HasOverflowed is true if some user was counted as Others, or was replaced.
	HasOverflowed bool `json:"overflowed"`
	// UnnamedFailures counts the failed logins that named no user with a password.
	UnnamedFailures int64 `json:"unnamed_failed_logins"`
	// Successes holds the recent logins by user name, with which Sum resolves the failures on other brokers.
	Successes map[string][]Success `json:"recent_logins,omitempty"`
}

// User holds the figures of one user, on one broker or on all.
type User struct {
	Name string `json:"user"` // Name is the principal without "User:", as in a quota. See NameOf.
	Counts
	// CountedSince is when the broker began to count the user's traffic, or zero if the user has not connected.
	CountedSince time.Time `json:"-"`
	// Rate is that of the latest RateWindow, and Peak the highest of any. In a sum of brokers, Peak is an upper bound,
	// because their peaks need not coincide.
	Rate Rates `json:"rate"`
	Peak Rates `json:"peak_rate"`
	Logins
}

// Counts are totals since the broker's start. Bytes are those of whole requests and responses, without TLS.
type Counts struct {
	BytesIn  int64 `json:"bytes_in"`
	BytesOut int64 `json:"bytes_out"`
	Requests int64 `json:"requests"`
	// ThrottledSeconds sums up the throttle times of all connections.
	ThrottledSeconds float64 `json:"throttled_seconds"`
}

// Add adds `more` to c.
func (c *Counts) Add(more Counts) {
	c.BytesIn += more.BytesIn
	c.BytesOut += more.BytesOut
	c.Requests += more.Requests
	c.ThrottledSeconds += more.ThrottledSeconds
}

// Rates are the bytes per second that brokers receive and send.
type Rates struct {
	In  int64 `json:"bytes_in_per_second"`
	Out int64 `json:"bytes_out_per_second"`
}

func (r Rates) plus(more Rates) Rates { return Rates{In: r.In + more.In, Out: r.Out + more.Out} }

// Logins says whether a user is connected, and how its logins went.
type Logins struct {
	Connections  int       `json:"connections"`
	LastLogin    time.Time `json:"last_login,omitzero"`
	FailedLogins int64     `json:"failed_logins"`
	// Failing holds the recent failed logins, unless their client has logged in since.
	Failing Failures `json:"failing,omitzero"`
}

func (u *User) add(more User) {
	u.Add(more.Counts)
	u.Rate = u.Rate.plus(more.Rate)
	u.Peak = u.Peak.plus(more.Peak)
	u.Connections += more.Connections
	u.FailedLogins += more.FailedLogins
	u.Failing = u.Failing.plus(more.Failing)
	if more.LastLogin.After(u.LastLogin) {
		u.LastLogin = more.LastLogin
	}
}
