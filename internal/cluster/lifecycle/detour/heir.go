package detour

import (
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
)

const (
	// handOverDelay is how long another voter must have been better connected before the controller role is handed
	// to it.
	heirAfter = time.Second
	// handOverRetryDelay is the minimum time between two attempts to hand over the controller role. It is long
	// because the controller makes no decisions during an attempt.
	heirAgain = 10 * time.Second
)

// successorSearch is the state of the search for a voter that is better connected than the active controller.
type heir struct {
	since time.Time // since is the time from which a better connected voter has existed, or zero if there is none.
	tried time.Time
	// seen holds the members that were recently observed running while some link was broken. It is nil while no
	// link is broken.
	seen map[kafka.BrokerID]seenTimes
}

// seenTimes holds when a member was first and last observed running. `first` is zero for a member that was already
// running before any link broke.
type seenTimes struct{ first, last time.Time }

// stableMembers returns `running` without the members that have only just returned. Brokers that saw such a member
// down still report their links to it as broken.
func (h *heir) settled(now time.Time, running []kafka.BrokerID) []kafka.BrokerID {
	first := now
	if h.seen == nil {
		h.seen, first = map[kafka.BrokerID]seenTimes{}, time.Time{}
	}
	maps.DeleteFunc(h.seen, func(_ kafka.BrokerID, s seenTimes) bool { return now.Sub(s.last) > flapsWithin })
	for _, id := range running {
		s, known := h.seen[id]
		if !known {
			s.first = first
		}
		h.seen[id] = seenTimes{first: s.first, last: now}
	}
	return slices.DeleteFunc(running, func(id kafka.BrokerID) bool { return now.Sub(h.seen[id].first) < noteAfter })
}

// Successors returns the voters to which this controller should hand over its role now, or nil if it should keep
// the role. The controller's connectivity matters because a broker that cannot reach the controller is fenced,
// however many other brokers it reaches.
func (j *Evaluator) Heirs(m Moment, self kafka.BrokerID, voters []kafka.BrokerID) []kafka.BrokerID {
	better := j.better(m, self, voters)
	switch {
	case len(better) == 0:
		j.heir.since = time.Time{}
	case j.heir.since.IsZero():
		j.heir.since = m.Now
	case m.Now.Sub(j.heir.since) >= heirAfter && m.Now.Sub(j.heir.tried) >= heirAgain:
		j.heir.tried = m.Now
		return better
	}
	return nil
}

// IsBestConnected reports whether every other voter reaches fewer members than this controller, which then keeps
// its role even if it is demoted. It also returns true on a new controller until the brokers' reports have had time
// to arrive.
func (j *Evaluator) IsNeeded(m Moment, self kafka.BrokerID, voters []kafka.BrokerID) bool {
	if j.reports == nil || m.Now.Sub(j.began) < m.Fresh {
		return true
	}
	told := j.reportedLinks(m)
	broken := reach.BrokenOf(told)
	return len(broken) > 0 && slices.Equal(broken.Best(append(j.fit(m, self, voters), self), j.running(m, told)), []kafka.BrokerID{self})
}

// betterVoters returns the voters that reach the most running members, provided that they reach more than the
// controller `self`. Unverified links count as broken for these candidates. In a tie, a demoted voter is left out.
func (j *Evaluator) better(m Moment, self kafka.BrokerID, voters []kafka.BrokerID) []kafka.BrokerID {
	told := j.reportedLinks(m)
	broken := reach.BrokenOf(told)
	if len(broken) == 0 {
		j.heir.seen = nil
		return nil
	}
	running, unproven := j.heir.settled(m.Now, j.running(m, told)), reach.UnprovenOf(told)
	best := unproven.Best(j.fit(m, self, voters), running)
	if len(best) == 0 || len(unproven.Unreached(best[0], running)) >= len(broken.Unreached(self, running)) {
		return nil
	}
	if len(best) > 1 {
		return slices.DeleteFunc(best, m.Image.IsDemoted)
	}
	return best
}

// eligibleVoters returns the voters other than `self` that are live and have sent a recent link report.
func (j *Evaluator) fit(m Moment, self kafka.BrokerID, voters []kafka.BrokerID) []kafka.BrokerID {
	return slices.DeleteFunc(slices.Clone(voters), func(id kafka.BrokerID) bool {
		_, reports := j.fresh(m, id)
		return id == self || !reports || !m.Image.Broker(id).IsLive()
	})
}

// running returns the members that have sent a recent report, or that have replied to another broker's probe.
func (j *Evaluator) running(m Moment, told []reach.Link) []kafka.BrokerID {
	ids := j.heard(m, m.Fresh)
	for _, l := range told {
		if l.ShowsLife() {
			ids = append(ids, l.From, l.To)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}
