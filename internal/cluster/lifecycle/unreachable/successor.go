package unreachable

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
	handOverDelay = time.Second
	// handOverRetryDelay is the minimum time between two attempts to hand over the controller role. It is long
	// because the controller makes no decisions during an attempt.
	handOverRetryDelay = 10 * time.Second
)

// successorSearch is the state of the search for a voter that is better connected than the active controller.
type successorSearch struct {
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
func (h *successorSearch) stableMembers(now time.Time, running []kafka.BrokerID) []kafka.BrokerID {
	first := now
	if h.seen == nil {
		h.seen, first = map[kafka.BrokerID]seenTimes{}, time.Time{}
	}
	maps.DeleteFunc(h.seen, func(_ kafka.BrokerID, s seenTimes) bool { return now.Sub(s.last) > aliveWindow })
	for _, id := range running {
		s, known := h.seen[id]
		if !known {
			s.first = first
		}
		h.seen[id] = seenTimes{first: s.first, last: now}
	}
	return slices.DeleteFunc(running, func(id kafka.BrokerID) bool { return now.Sub(h.seen[id].first) < recordDelay })
}

// Successors returns the voters to which this controller should hand over its role now, or nil if it should keep
// the role. The controller's connectivity matters because a broker that cannot reach the controller is fenced,
// however many other brokers it reaches.
func (j *Evaluator) Successors(m Input, self kafka.BrokerID, voters []kafka.BrokerID) []kafka.BrokerID {
	better := j.betterVoters(m, self, voters)
	switch {
	case len(better) == 0:
		j.successor.since = time.Time{}
	case j.successor.since.IsZero():
		j.successor.since = m.Now
	case m.Now.Sub(j.successor.since) >= handOverDelay && m.Now.Sub(j.successor.tried) >= handOverRetryDelay:
		j.successor.tried = m.Now
		return better
	}
	return nil
}

// IsBestConnected reports whether every other voter reaches fewer members than this controller, which then keeps
// its role even if it is demoted. It also returns true on a new controller until the brokers' reports have had time
// to arrive.
func (j *Evaluator) IsBestConnected(m Input, self kafka.BrokerID, voters []kafka.BrokerID) bool {
	if j.reports == nil || m.Now.Sub(j.began) < m.MaxReportAge {
		return true
	}
	reported := j.reportedLinks(m)
	broken := reach.BrokenOf(reported)
	return len(broken) > 0 && slices.Equal(broken.Best(append(j.eligibleVoters(m, self, voters), self), j.running(m, reported)),
		[]kafka.BrokerID{self})
}

// betterVoters returns the voters that reach the most running members, provided that they reach more than the
// controller `self`. Unverified links count as broken for these candidates. In a tie, a demoted voter is left out.
func (j *Evaluator) betterVoters(m Input, self kafka.BrokerID, voters []kafka.BrokerID) []kafka.BrokerID {
	reported := j.reportedLinks(m)
	broken := reach.BrokenOf(reported)
	if len(broken) == 0 {
		j.successor.seen = nil
		return nil
	}
	running, unproven := j.successor.stableMembers(m.Now, j.running(m, reported)), reach.UnprovenOf(reported)
	best := unproven.Best(j.eligibleVoters(m, self, voters), running)
	if len(best) == 0 || len(unproven.Unreached(best[0], running)) >= len(broken.Unreached(self, running)) {
		return nil
	}
	if len(best) > 1 {
		return slices.DeleteFunc(best, m.Image.IsDemoted)
	}
	return best
}

// eligibleVoters returns the voters other than `self` that are live and have sent a recent link report.
func (j *Evaluator) eligibleVoters(m Input, self kafka.BrokerID, voters []kafka.BrokerID) []kafka.BrokerID {
	return slices.DeleteFunc(slices.Clone(voters), func(id kafka.BrokerID) bool {
		_, reports := j.freshReport(m, id)
		return id == self || !reports || !m.Image.Broker(id).IsLive()
	})
}

// running returns the members that have sent a recent report, or that have replied to another broker's probe.
func (j *Evaluator) running(m Input, reported []reach.Link) []kafka.BrokerID {
	ids := j.reporters(m, m.MaxReportAge)
	for _, l := range reported {
		if l.BothEndsAlive() {
			ids = append(ids, l.From, l.To)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}
