package partition_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
)

// A leader that does not hear the controller may have missed a promotion, and clients do not repeat what a mirror refuses.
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
