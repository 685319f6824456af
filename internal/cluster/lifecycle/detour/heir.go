package detour

import (
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
)

const (
	// heirAfter is for how long another voter must have been the better controller.
	heirAfter = time.Second
	// heirAgain is the time between two tries: nothing is decided while an heir is being waited for.
	heirAgain = 10 * time.Second
)

// heir is the state of the search for one.
type heir struct {
	since time.Time // there has been one; zero: there is none
	tried time.Time
	// sighted are the members that have run of late, while some link was broken; nil: none is.
	sighted map[kafka.BrokerID]sighting
}

// sighting is when a member was seen to run. first is zero for one that ran before any link broke.
type sighting struct{ first, last time.Time }

// settled leaves out the members that have just returned: the links to them are still called broken by who knew them down.
func (h *heir) settled(now time.Time, running []kafka.BrokerID) []kafka.BrokerID {
	first := now
	if h.sighted == nil {
		h.sighted, first = map[kafka.BrokerID]sighting{}, time.Time{}
	}
	maps.DeleteFunc(h.sighted, func(_ kafka.BrokerID, s sighting) bool { return now.Sub(s.last) > flapsWithin })
	for _, id := range running {
		s, known := h.sighted[id]
		if !known {
			s.first = first
		}
		h.sighted[id] = sighting{first: s.first, last: now}
	}
	return slices.DeleteFunc(running, func(id kafka.BrokerID) bool { return now.Sub(h.sighted[id].first) < noteAfter })
}

// Heirs are the voters to which this controller should hand over now; none: it stays. A broker that cannot reach the controller is
// fenced, however many others it reaches.
func (j *Judge) Heirs(m Moment, self kafka.BrokerID, voters []kafka.BrokerID) []kafka.BrokerID {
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

// IsNeeded reports whether every other voter reaches fewer members than this controller. Then it stays, even if it is demoted.
// So does a new one until the reports are in.
func (j *Judge) IsNeeded(m Moment, self kafka.BrokerID, voters []kafka.BrokerID) bool {
	if j.reports == nil || m.Now.Sub(j.began) < m.Fresh {
		return true
	}
	told := j.told(m)
	broken := reach.BrokenOf(told)
	return len(broken) > 0 && slices.Equal(broken.Best(append(j.fit(m, self, voters), self), j.running(m, told)), []kafka.BrokerID{self})
}

// better are the voters that reach most of the running members, if that is more than this one does. A doubt counts against them,
// and a demoted one comes last.
func (j *Judge) better(m Moment, self kafka.BrokerID, voters []kafka.BrokerID) []kafka.BrokerID {
	told := j.told(m)
	broken := reach.BrokenOf(told)
	if len(broken) == 0 {
		j.heir.sighted = nil
		return nil
	}
	running, doubted := j.heir.settled(m.Now, j.running(m, told)), reach.UnprovenOf(told)
	best := doubted.Best(j.fit(m, self, voters), running)
	if len(best) == 0 || len(doubted.Unreached(best[0], running)) >= len(broken.Unreached(self, running)) {
		return nil
	}
	if len(best) > 1 {
		return slices.DeleteFunc(best, m.Image.IsDemoted)
	}
	return best
}

// fit are the other voters that are live, and report.
func (j *Judge) fit(m Moment, self kafka.BrokerID, voters []kafka.BrokerID) []kafka.BrokerID {
	return slices.DeleteFunc(slices.Clone(voters), func(id kafka.BrokerID) bool {
		_, reports := j.fresh(m, id)
		return id == self || !reports || !m.Image.Broker(id).IsLive()
	})
}

// running are the members that report now, or have answered somebody's probe.
func (j *Judge) running(m Moment, told []reach.Link) []kafka.BrokerID {
	ids := j.heard(m, m.Fresh)
	for _, l := range told {
		if l.ShowsLife() {
			ids = append(ids, l.From, l.To)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}
