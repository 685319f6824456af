// Package userstatssvc keeps a broker's table of users, in which it counts their traffic, connections and logins.
// Packages api and server write to it. The metrics, the `user` commands and the doctor read it.
//
// # Invariants
//
//   - Only principals of the type User are counted, so brokers and operators with the broker secret are not.
//   - The table has at most userstats.UsersMax users. Further ones share the entry userstats.Others.
//   - A failed login never takes the place of another user, and a user that has only failed makes room at once.
//   - A request costs only atomic additions. The table's lock is taken when a client logs in, connects or disconnects.
package userstatssvc

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/userstats"
)

const (
	// replaceAfter is how long a user must have been gone before a new one takes its place in a full table.
	replaceAfter = time.Hour
	// nameMax is the longest name, in bytes, that gets an entry. Certificates and tokens can have far longer ones.
	nameMax = 1024
)

// entry is one user. Except for the counters, its fields are guarded by the table's lock.
type entry struct {
	counters
	connections  int
	countedSince time.Time
	lastLogin    time.Time
	lastUsed     time.Time // lastUsed is the latest login or disconnect. It is zero for a user that has only failed.
	failedLogins int64
	failures     userstats.FailureLog
	sampled      [2]userstats.Counts // sampled holds the counters at the times Table.sampledAt.
	rate, peak   userstats.Rates
}

// Table is safe for concurrent use.
type Table struct {
	clock clock.Clock
	since time.Time

	mu              sync.Mutex
	users           map[string]*entry // users always has userstats.Others.
	replaced        userstats.Counts
	hasOverflowed   bool
	unnamedFailures int64
	sampledAt       [2]time.Time // sampledAt holds the times of the last two samples, the older first.
}

// New returns an empty table.
func New(c clock.Clock) *Table {
	now := c.Now()
	return &Table{clock: c, since: now, users: map[string]*entry{userstats.Others: {}}, sampledAt: [2]time.Time{now, now}}
}

// Attach counts a connection for a user from now on, together with its traffic so far, and records a login. It does
// nothing if the connection has a user already.
func (t *Table) Attach(c *Conn, who kafka.Principal) {
	name, isUser := strings.CutPrefix(string(who), "User:")
	if !isUser || c.user.Load() != nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.admit(name)
	if e.countedSince.IsZero() {
		e.countedSince = e.lastLogin
	}
	e.connections++
	c.table = t
	c.user.Store(e)
	c.early.moveTo(&e.counters)
}

// LoggedIn records that a client at the address has proved who it is, on a Kafka connection or over HTTP.
func (t *Table) LoggedIn(who kafka.Principal, address string) {
	name, isUser := strings.CutPrefix(string(who), "User:")
	if !isUser {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.admit(name).failures.Succeeded(address, t.clock.Now())
}

// LoginFailed records a failed login of a user that is known to exist.
func (t *Table) LoginFailed(name, address, listener string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.find(name, func() bool { return false })
	e.failedLogins++
	if e != t.users[userstats.Others] {
		e.failures.Failed(address, listener, t.clock.Now())
	}
}

// UnnamedLoginFailed counts a failed login that named no existing user.
func (t *Table) UnnamedLoginFailed() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unnamedFailures++
}

// admit records a login, and returns the user's entry.
func (t *Table) admit(name string) *entry {
	e := t.find(name, t.makeRoom)
	e.lastLogin = t.clock.Now()
	e.lastUsed = e.lastLogin
	return e
}

// find returns the user's entry. It adds one if there is room or `makeRoom` succeeds, and otherwise returns that of Others.
func (t *Table) find(name string, makeRoom func() bool) *entry {
	name = userstats.NameOf(name)
	e := t.users[name]
	switch {
	case e != nil:
		return e
	case name != "" && len(name) <= nameMax && (len(t.users) <= userstats.UsersMax || makeRoom()):
		e = &entry{}
		t.users[strings.Clone(name)] = e
		return e
	}
	t.hasOverflowed = true
	return t.users[userstats.Others]
}

// makeRoom removes the user that has been gone for the longest time, if that is at least replaceAfter.
func (t *Table) makeRoom() bool {
	var oldest *entry
	var oldestName string
	for name, e := range t.users {
		if e.connections > 0 || name == userstats.Others {
			continue
		}
		if oldest == nil || cmp.Or(e.lastUsed.Compare(oldest.lastUsed), cmp.Compare(name, oldestName)) < 0 {
			oldest, oldestName = e, name
		}
	}
	if oldest == nil || t.clock.Since(oldest.lastUsed) < replaceAfter {
		return false
	}
	t.replaced.Add(oldest.read())
	t.hasOverflowed = true
	delete(t.users, oldestName)
	return true
}

// Sample updates the users' byte rates. It must be called twice in each userstats.RateWindow.
func (t *Table) Sample() {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.clock.Now()
	seconds := max(now.Sub(t.sampledAt[0]), userstats.RateWindow).Seconds()
	t.sampledAt = [2]time.Time{t.sampledAt[1], now}
	for _, e := range t.users {
		before, current := e.sampled[0], e.read()
		e.sampled = [2]userstats.Counts{e.sampled[1], current}
		e.rate.In = int64(float64(current.BytesIn-before.BytesIn) / seconds)
		e.rate.Out = int64(float64(current.BytesOut-before.BytesOut) / seconds)
		e.peak = userstats.Rates{In: max(e.peak.In, e.rate.In), Out: max(e.peak.Out, e.rate.Out)}
	}
}

// Report returns the figures of all users. The caller fills in the broker's id.
func (t *Table) Report() userstats.Report {
	t.mu.Lock()
	now := t.clock.Now()
	r := userstats.Report{Since: t.since, Users: make([]userstats.User, 0, len(t.users)), Replaced: t.replaced,
		HasOverflowed: t.hasOverflowed, UnnamedFailures: t.unnamedFailures, Successes: map[string][]userstats.Success{}}
	for name, e := range t.users {
		logins := userstats.Logins{Connections: e.connections, LastLogin: e.lastLogin, FailedLogins: e.failedLogins,
			Failing: e.failures.Current(now)}
		r.Users = append(r.Users, userstats.User{Name: name, Counts: e.read(), CountedSince: e.countedSince, Rate: e.rate,
			Peak: e.peak, Logins: logins})
		if recent := e.failures.Successes(now); len(recent) > 0 {
			r.Successes[name] = recent
		}
	}
	t.mu.Unlock()
	slices.SortFunc(r.Users, func(u, v userstats.User) int { return cmp.Compare(u.Name, v.Name) })
	return r
}
