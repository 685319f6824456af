package partition_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/permit"
)

// trimmable returns a cluster in which A leads and every replica has four records.
func trimmable(t *testing.T, names string, minISR int) *cluster {
	c := newCluster(t, names, minISR)
	c.elect(c.nodes[0], c.nodes...)
	for _, v := range []string{"a", "b", "c", "d"} {
		c.leader.produce(v)
	}
	c.catchUp(c.nodes[1:]...)
	return c
}

func (n *node) trim(before kafka.Offset) isr.Trim {
	n.c.t.Helper()
	trim, code := n.Trim(before, permit.Released{})
	if code != kafka.ErrNone {
		n.c.t.Fatal(code)
	}
	return trim
}

func (n *node) wantTrim(trim isr.Trim, want kafka.ErrorCode, when string) {
	n.c.t.Helper()
	if got := n.TrimOutcome(trim); got != want {
		n.c.t.Errorf("%s: the trim is answered with %v, want %v", when, got, want)
	}
}

func TestTrim_BelowMinISRIsCarriedOutAndNotAcknowledged(t *testing.T) {
	c := trimmable(t, "AB", 2)
	a, b := c.nodes[0], c.nodes[1]
	c.setISR(a) // B is in the ELR
	trim := a.trim(3)
	a.wantTrim(trim, kafka.ErrNotEnoughReplicasAfterAppend, "B may be elected")
	if start := a.Offsets().LogStart; start != 3 {
		t.Errorf("the leader starts at %d, want 3", start)
	}
	c.catchUp(b)
	a.wantTrim(trim, kafka.ErrNone, "every replica has it")
	c.elect(a)
	a.wantTrim(trim, kafka.ErrNotLeaderOrFollower, "in the next epoch")
}

func TestTrim_WaitsForWhoIsProposed(t *testing.T) {
	c := trimmable(t, "ABC", 2)
	a, b, joiner := c.nodes[0], c.nodes[1], c.nodes[2]
	c.setISR(a, b)
	c.catchUp(joiner)
	a.wantProposal(a, b, joiner)
	trim := a.trim(3)
	a.wantTrim(trim, kafka.ErrRequestTimedOut, "no follower has it")
	c.catchUp(b)
	a.wantTrim(trim, kafka.ErrRequestTimedOut, "the controller may have admitted C")
	c.catchUp(joiner)
	a.wantTrim(trim, kafka.ErrNone, "all have it")
}

// The fetch that shows a replica to be caught up precedes the response that gives it the new log start offset. The
// replica must not join the ISR before it has that offset.
func TestTrim_NobodyJoinsWithoutIt(t *testing.T) {
	for _, failOver := range []bool{false, true} {
		c := trimmable(t, "ABC", 2)
		a, b, away := c.nodes[0], c.nodes[1], c.nodes[2]
		away.fenced = true
		c.setISR(a, b)
		trim := a.trim(3)
		c.catchUp(b)
		a.wantTrim(trim, kafka.ErrNone, "the ISR has it")
		if failOver {
			c.elect(b)
		}
		away.fenced = false
		c.tell()
		lost := away.ask()
		_ = c.leader.ReplicaDurable(away.id, away.epoch, c.epoch, lost.asked.From) // only the effect is checked, below
		if p := c.leader.proposals; len(p) > 0 {
			t.Errorf("fail-over %v: C starts at 0 and is proposed: %v", failOver, p)
		}
		c.catchUp(away)
		c.leader.wantProposal(a, b, away)
	}
}

// A recovery election picks the longest log, and uses the log start offset only to break ties. A trim must
// therefore not be acknowledged while a replica without the trim has a longer log.
func TestTrim_NoLogWithoutItIsLonger(t *testing.T) {
	c := trimmable(t, "ABC", 2)
	a, b, outsider := c.nodes[0], c.nodes[1], c.nodes[2]
	outsider.fenced = true
	c.setISR(a, b)
	a.produce("e")
	a.flush()
	outsider.fetch()
	outsider.flush()
	trim := a.trim(3)
	b.fetch()
	b.fetch()
	a.wantTrim(trim, kafka.ErrRequestTimedOut, "C has a record on its disk that B has not")
	c.catchUp(b)
	a.wantTrim(trim, kafka.ErrNone, "B is as long")

	a.produce("f")
	outsider.gate.full = true
	if err := outsider.ask().arrive(); err == nil {
		t.Fatal("a full disk takes a record")
	}
	if o := outsider.Offsets(); o.LogStart != 3 || o.LogEnd != 5 {
		t.Errorf("C has [%d, %d), want [3, 5): the start comes before the records", o.LogStart, o.LogEnd)
	}
}

func TestTrim_NeedsThePolicyDelete(t *testing.T) {
	for _, x := range []struct {
		compact, delete bool
		want            kafka.ErrorCode
		start           kafka.Offset
	}{{true, false, kafka.ErrPolicyViolation, 0}, {true, true, kafka.ErrNone, 3}, {false, false, kafka.ErrNone, 3}} {
		c := trimmable(t, "A", 1)
		settings := c.settings
		settings.Compact, settings.Delete = x.compact, x.delete
		c.leader.SetConfig(&settings)
		if _, code := c.leader.Trim(3, permit.Released{}); code != x.want || c.leader.Offsets().LogStart != x.start {
			t.Errorf("%+v: %v, and the log starts at %d", x, code, c.leader.Offsets().LogStart)
		}
	}
}
