package partition_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
)

// A mirror's leader that has lost contact with the controller may have missed a promotion. It must return
// NOT_LEADER_OR_FOLLOWER, because clients do not retry the mirror's usual error.
func TestMirror_ASuspendedLeaderSendsProducersOn(t *testing.T) {
	c := newCluster(t, "a", 1)
	c.elect(c.nodes[0], c.nodes[0])
	term := c.leadership()
	term.Epoch, term.IsMirror = term.Epoch+1, true
	c.leader.Lead(term)
	c.leader.produce("early").want(kafka.ErrPolicyViolation)
	c.leader.Suspend(true)
	c.leader.produce("late").want(kafka.ErrNotLeaderOrFollower)
}
