package partition_test

import (
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
)

const (
	keeps          = 1000 // delete.retention.ms
	replicaTimeout = time.Hour
)

// withTombstone returns a compacted partition whose replicas all have a value, its tombstone at offset 1, and one
// more record.
func withTombstone(t *testing.T, names string, minISR int) *cluster {
	c := newCluster(t, names, minISR)
	c.epoch = kafka.NoLeaderEpoch // A new topic begins with leader epoch 0.
	c.elect(c.nodes[0], c.nodes...)
	for _, v := range []string{"value", "tombstone", "other"} {
		c.leader.produce(v)
	}
	c.catchUp(c.nodes[1:]...)
	c.settings.Compact, c.settings.DeleteRetentionMs = true, keeps
	return c
}

// compactAt records in the compaction ledger that a round at time `at` has processed the tombstone.
func (n *node) compactAt(at kafka.Timestamp) {
	n.c.must(n.Log().ChangeLedger(func(x compaction.Ledger) compaction.Ledger {
		return x.Inherit(3, 0).AfterRound(compaction.Summary{At: at}, 3, 0, compaction.TombstoneRange{From: 1, End: 2})
	}))
}

// mayGo updates tombstone expiry on the given followers and on the leader, and reports whether the tombstone may be
// removed.
func (c *cluster) mayGo(now kafka.Timestamp, followers ...*node) bool {
	c.t.Helper()
	for _, n := range followers {
		n.fetch()
		n.UpdateTombstoneExpiry(now)
		p, _ := n.Progress()
		if code := c.leader.ReplicaProgress(n.id, n.epoch, p); code != kafka.ErrNone {
			c.t.Fatal(code)
		}
	}
	c.leader.UpdateTombstoneExpiry(now)
	marks, err := c.leader.Cleanable(replicaTimeout)
	c.must(err)
	return marks.Everywhere > 1
}

func TestRipe_TheTimeBeginsWithTheLastReplica(t *testing.T) {
	c := withTombstone(t, "ABC", 2)
	a, b, late := c.nodes[0], c.nodes[1], c.nodes[2]
	a.compactAt(100)
	b.compactAt(100)
	if c.mayGo(5000, b, late) {
		t.Error("the tombstone may go while C has the value")
	}
	late.fetch()
	if marks, err := late.Cleanable(replicaTimeout); err != nil || marks.Wanted != 2 {
		t.Errorf("C is not asked to compact: %+v, %v", marks, err)
	}
	late.compactAt(5000)
	// The tombstone's retention period keeps running across restarts and elections.
	late.powerCut()
	late.start()
	c.elect(b)
	if c.mayGo(5000+keeps, a) {
		t.Error("the tombstone may go before C has said a word to this leader")
	}
	if c.mayGo(5000+keeps-1, a, late) {
		t.Error("the tombstone may go while a reader of C still has time")
	}
	if !c.mayGo(5000+keeps, a, late) {
		t.Error("the tombstone stays when its time is over everywhere")
	}
}

func TestRipe_TheLeaderCountsToo(t *testing.T) {
	c := withTombstone(t, "AB", 2)
	c.nodes[1].compactAt(100)
	if c.mayGo(5000, c.nodes[1]) {
		t.Error("the follower may remove the tombstone while the leader has the value")
	}
}

func TestRipe_AFollowerThatHasOnlyReportedItsProgressIsWaitedFor(t *testing.T) {
	c := withTombstone(t, "AB", 2)
	c.leader.compactAt(100)
	if c.mayGo(5000) {
		t.Error("the tombstone may go before B has said whether it still has the value")
	}
}

func TestRipe_PatienceEndsOnlyForWhoCannotLead(t *testing.T) {
	for _, eligible := range []bool{true, false} {
		c := withTombstone(t, "AB", 1)
		a, away := c.nodes[0], c.nodes[1]
		a.compactAt(100)
		c.mayGo(5000, away)
		away.kill()
		c.setISR(a)
		if term := c.leadership(); eligible {
			term.ELR = []kafka.BrokerID{away.id}
			a.Lead(term)
		}
		if c.mayGo(5000) {
			t.Error("the tombstone may go as soon as B is away")
		}
		c.clock.Advance(2 * replicaTimeout)
		if got := c.mayGo(5000); got == eligible {
			t.Errorf("B is eligible: %v; the tombstone may go: %v", eligible, got)
		}
	}
}

func TestRipe_WhoWasNotWaitedForDoesNotServeTheValue(t *testing.T) {
	for _, compacted := range []bool{false, true} {
		c := withTombstone(t, "AB", 1)
		a, away := c.nodes[0], c.nodes[1]
		if compacted {
			away.compactAt(100)
		}
		away.kill()
		c.setISR(a)
		a.clean(2)
		a.reap(2)
		away.start()
		c.catchUp(away)
		// compactAt removes no records
		away.wantHolds(map[bool]string{false: "other@0", true: "value@0 tombstone@0 other@0"}[compacted])
	}
}
