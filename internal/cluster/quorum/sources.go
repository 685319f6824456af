package quorum

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// pullTimeout is how long an observer waits for a reply before it tries another voter. A healthy voter replies
	// within pullTicks. If the voter hangs or is unreachable, the others elect a new leader, which allows this
	// broker one session timeout to get in touch.
	pullTimeout = electionTicks * tickInterval
	// pullTimeoutMax is the longest pull timeout. It exceeds the Puller's own timeout.
	pullTimeoutMax = 16 * pullTimeout
	// pullPenalty is how long a voter is tried last after a failed pull, while other voters reply. It is longer
	// than an election.
	pullPenalty = 4 * pullTimeout
)

// pullResult is the outcome of a metadata pull. Lower values are better.
type pullResult int

const (
	pullServed pullResult = iota
	// pullLeaderless means that the node knows no leader, because of an election or because it cannot reach the
	// voters.
	pullLeaderless
	pullFailed
)

// failedPull records the result and time of the last pull from a node that failed or knew no leader.
type failedPull struct {
	result pullResult
	at     time.Time
}

// sources chooses the node from which an observer pulls metadata, and the timeout. The zero value is ready to use.
type sources struct {
	failed   map[kafka.BrokerID]failedPull
	failures int // failures counts consecutive failed pulls since the timeout was last raised.
	// raisedTimeout replaces pullTimeout after repeated failures, because a reply may be large and the network
	// slow. It is 0 otherwise.
	raisedTimeout time.Duration
}

// next returns the node to pull from and the timeout. It picks the first node in v.nodes without a recent failure,
// or else the node with the mildest and oldest failure.
func (s *sources) next(v sight) (node kafka.BrokerID, timeout time.Duration) {
	node = slices.MinFunc(v.nodes, func(a, b kafka.BrokerID) int {
		x, y := s.failed[a], s.failed[b]
		return cmp.Or(cmp.Compare(x.result, y.result), x.at.Compare(y.at))
	})
	if s.failures >= len(v.nodes) {
		s.failures = 0
		s.raisedTimeout = min(2*max(s.raisedTimeout, pullTimeout), pullTimeoutMax)
	}
	// Use the longest timeout if there is no other node to try, or no broker session to keep alive.
	if len(v.nodes) == 1 || v.empty {
		return node, pullTimeoutMax
	}
	return node, max(s.raisedTimeout, pullTimeout)
}

// noteResult records the outcome of a pull from the node, for the choice of the next node and timeout.
func (s *sources) noteResult(node kafka.BrokerID, result pullResult, began, now time.Time) {
	if s.failed == nil {
		s.failed = map[kafka.BrokerID]failedPull{}
	}
	delete(s.failed, node)
	if result != pullServed {
		s.failed[node] = failedPull{result, now}
	}
	if result == pullFailed {
		s.failures++
		return
	}
	s.failures = 0
	maps.DeleteFunc(s.failed, func(_ kafka.BrokerID, x failedPull) bool { return now.Sub(x.at) > pullPenalty })
	if now.Sub(began) < pullTimeout {
		s.raisedTimeout = 0
	}
}
