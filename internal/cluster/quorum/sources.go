package quorum

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// pullPatience is how long an observer waits for an answer before it asks another voter. One comes after pullTicks at
	// the latest, unless the voter is frozen or cut off. Then the others elect a leader, who gives this broker one session.
	pullPatience = electionTicks * tickInterval
	// pullPatienceMax is more than a Puller waits by itself.
	pullPatienceMax = 16 * pullPatience
	// setbackCounts is how long a voter stays behind the others while those answer: longer than an election takes.
	setbackCounts = 4 * pullPatience
)

// pullResult is what has become of a pull. The better one is less.
type pullResult int

const (
	pullServed     pullResult = iota
	pullLeaderless            // the node knows no leader: there is an election, or the node is cut off from the voters
	pullFailed
)

// setback is the last pull from a node, where that was not served.
type setback struct {
	result pullResult
	at     time.Time
}

// sources decides whom an observer pulls from, and for how long it waits. The zero value has asked nobody.
type sources struct {
	setbacks map[kafka.BrokerID]setback
	failures int // in a row, since the patience grew
	// slow is the patience while that is more than pullPatience: an answer may be large, and the network slow.
	slow time.Duration
}

// next chooses among the nodes of a sight: the first without a setback, else the one with the smallest and oldest.
func (s *sources) next(v sight) (node kafka.BrokerID, patience time.Duration) {
	node = slices.MinFunc(v.nodes, func(a, b kafka.BrokerID) int {
		x, y := s.setbacks[a], s.setbacks[b]
		return cmp.Or(cmp.Compare(x.result, y.result), x.at.Compare(y.at))
	})
	if s.failures >= len(v.nodes) {
		s.failures = 0
		s.slow = min(2*max(s.slow, pullPatience), pullPatienceMax)
	}
	if len(v.nodes) == 1 || v.empty { // there is nobody else to ask, or no session to keep
		return node, pullPatienceMax
	}
	return node, max(s.slow, pullPatience)
}

// told notes what has become of a pull.
func (s *sources) told(node kafka.BrokerID, result pullResult, began, now time.Time) {
	if s.setbacks == nil {
		s.setbacks = map[kafka.BrokerID]setback{}
	}
	delete(s.setbacks, node)
	if result != pullServed {
		s.setbacks[node] = setback{result, now}
	}
	if result == pullFailed {
		s.failures++
		return
	}
	s.failures = 0
	maps.DeleteFunc(s.setbacks, func(_ kafka.BrokerID, x setback) bool { return now.Sub(x.at) > setbackCounts })
	if now.Sub(began) < pullPatience {
		s.slow = 0
	}
}
