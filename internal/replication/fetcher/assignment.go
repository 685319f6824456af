package fetcher

import (
	"cmp"
	"maps"
	"runtime"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// A fetch session receives a response, appends it, and only then fetches again. A leader's partitions are therefore
// divided among several sessions, each with its own connection, so that one receives while another appends.

const (
	// sessionsDefaultMax limits the sessions for one leader, unless Options.Sessions asks for more.
	sessionsDefaultMax = 8
	// sessionsPlenty is the number of sessions from which no leader gets an additional one. The sessions with different
	// leaders overlap too, and each takes a part of the budget.
	sessionsPlenty = 64
)

// sessionKey names one of the fetch sessions with the leader `id`. They are numbered from 0.
type sessionKey struct {
	id     kafka.BrokerID
	number int
}

func (o *Options) sessionsPerLeader() int {
	if o.Sessions == nil {
		return 1
	}
	return cmp.Or(o.Sessions(), min(max(1, runtime.GOMAXPROCS(0)/2), sessionsDefaultMax))
}

func (f *Fetcher) sessions() []*leader {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Values(f.mu.sessions))
}

// mayWarnOf reports whether a session may log that its leader cannot be reached. The sessions of one leader usually
// fail together, and one line is enough for them.
func (f *Fetcher) mayWarnOf(from kafka.BrokerID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.o.Clock.Now()
	if now.Sub(f.mu.warned[from]) < callMax {
		return false
	}
	f.mu.warned[from] = now
	return true
}

// sizeLocked returns the number of partitions in a session, which is 0 if it is not open.
func (f *Fetcher) sizeLocked(key sessionKey) int {
	if l := f.mu.sessions[key]; l != nil {
		return l.size
	}
	return 0
}

// leastUsedLocked returns the session with the leader that should get the next partition. It may not be open yet.
func (f *Fetcher) leastUsedLocked(from kafka.BrokerID) sessionKey {
	best := sessionKey{id: from}
	for number := 1; number < f.mu.perLeader; number++ {
		key := sessionKey{from, number}
		if size := f.sizeLocked(key); size < f.sizeLocked(best) && (size > 0 || len(f.mu.sessions) < sessionsPlenty) {
			best = key
		}
	}
	return best
}

// addLocked adds a partition to a session, which it opens if necessary.
func (f *Fetcher) addLocked(n *follower, key sessionKey) {
	l := f.mu.sessions[key]
	if l == nil {
		l = newLeader(f, key)
		// The lanes wake each other, but none before there is a follower.
		for _, lane := range []*Lane{&l.session, &l.aside, &l.progress} {
			lane.wake = f.driver.Drive(lane)
		}
		f.mu.sessions[key] = l
		f.budget.setSessionCount(len(f.mu.sessions))
	}
	n.id, n.leader = n.p.ID(), l
	f.mu.followers[n.id] = n
	l.size++
	l.add(n)
}

// dropLocked removes a partition from its session, and ends a session that has become empty.
func (f *Fetcher) dropLocked(old *follower) {
	l := old.leader
	delete(f.mu.followers, old.id)
	l.remove(old)
	if l.size--; l.size == 0 {
		delete(f.mu.sessions, l.sessionKey)
		l.cancel()
		f.budget.setSessionCount(len(f.mu.sessions))
		l.repay()
	}
}

// redistribute evens out the sessions after the result of Options.Sessions has changed.
func (f *Fetcher) redistribute() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.closed || len(f.mu.followers) == 0 || f.mu.perLeader == f.o.sessionsPerLeader() {
		return
	}
	f.mu.perLeader = f.o.sessionsPerLeader()
	f.o.Log.Info("the number of fetch sessions for each leader has changed", "sessions", f.mu.perLeader)
	for _, old := range slices.Collect(maps.Values(f.mu.followers)) {
		from, to := old.leader, f.leastUsedLocked(old.leader.id)
		if from.number >= f.mu.perLeader || from.size > f.sizeLocked(to)+1 {
			f.dropLocked(old)
			n := &follower{p: old.p, moved: true}
			f.addLocked(n, to)
			n.leader.report(n) // The old session may not have sent its last report.
		}
	}
}
