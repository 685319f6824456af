package quorum

import (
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
)

// sources decides whom an observer pulls from, and for how long it waits. The zero value has asked nobody.
type sources struct {
	// failed are left alone until all have failed. They are noted by name, since their order changes with the leader.
	failed []kafka.BrokerID
	// slow is the patience while that is more than pullPatience: an answer may be large, and the network slow.
	slow time.Duration
}

// next chooses among the nodes of a sight.
func (s *sources) next(v sight) (node kafka.BrokerID, patience time.Duration) {
	at := slices.IndexFunc(v.nodes, func(id kafka.BrokerID) bool { return !slices.Contains(s.failed, id) })
	if at < 0 {
		at, s.failed, s.slow = 0, nil, min(2*max(s.slow, pullPatience), pullPatienceMax)
	}
	if len(v.nodes) == 1 || v.empty { // there is nobody else to ask, or no session to keep
		return v.nodes[at], pullPatienceMax
	}
	return v.nodes[at], max(s.slow, pullPatience)
}

// told notes what has become of a pull.
func (s *sources) told(node kafka.BrokerID, took time.Duration, err error) {
	switch {
	case err != nil:
		s.failed = append(s.failed, node)
	case took < pullPatience:
		s.slow = 0
	}
}
