package partition_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
)

// clean simulates compaction: it rewrites the log so that only the records at the offsets `keep` remain.
func (n *node) clean(keep ...kafka.Offset) {
	c, l := n.c, n.Log()
	c.t.Helper()
	c.must(l.Roll())
	_, err := l.Checkpoint()
	c.must(err)
	r, err := l.Rewrite(0, l.End())
	c.must(err)
	for _, at := range keep {
		rng, err := l.Read(at, at+1, 1, true)
		c.must(err)
		b := make([]byte, rng.Length)
		c.must(vfs.ReadFull(rng.Source, b, rng.Position))
		rng.Source.Release()
		c.must(r.Add(b))
	}
	c.must(r.Replace())
}

// A follower's log ends inside a range that the leader has since compacted. The follower must continue from there,
// and an empty follower must catch up too.
func TestScenario_FollowerInsideOfWhatWasCleaned(t *testing.T) {
	c := newCluster(t, "ABC", 1)
	a, b, d := c.nodes[0], c.nodes[1], c.nodes[2]
	c.elect(a, a)
	for _, v := range []string{"m0", "m1", "m2", "m3"} {
		a.produce(v)
	}
	c.catchUp(b)
	for _, v := range []string{"m4", "m5", "m6", "m7", "m8"} {
		a.produce(v)
	}
	a.clean(1, 7)
	a.produce("m9")
	c.catchUp(b, d)
	b.wantHolds("m0@1 m1@1 m2@1 m3@1 m7@1 m9@1")
	d.wantHolds("m1@1 m7@1 m9@1")
	for _, n := range []*node{b, d} { // Both logs must also survive a restart.
		n.powerCut()
		n.start()
	}
	b.wantHolds("m0@1 m1@1 m2@1 m3@1 m7@1 m9@1")
	d.wantHolds("m1@1 m7@1 m9@1")
	for from, want := range map[kafka.Offset]kafka.Offset{0: 1, 1: 1, 2: 7, 7: 7, 8: 9} {
		got := a.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{From: from, MaxBytes: 1 << 20,
			MinOne: true, CurrentEpoch: 1, LastFetchedEpoch: kafka.NoLeaderEpoch}})
		if got.Code != kafka.ErrNone || got.Range.Base != want {
			t.Errorf("a client that asks for %d is answered from %d on, want %d (%v)", from, got.Range.Base, want, got.Code)
			continue
		}
		got.Range.Source.Release()
	}
}

// reap records in the leader's compaction ledger that tombstones below the offset `below` have been removed.
func (n *node) reap(below kafka.Offset) {
	n.c.must(n.Log().ChangeLedger(func(x compaction.Ledger) compaction.Ledger { return x.Inherit(below, below) }))
}

// A leader that has lost its compaction ledger assumes that any tombstone up to its uncommitted log end may be
// gone. A replica in the ELR must not discard its log because of that.
func TestScenario_ElectableReplicasKeepTheirCopies(t *testing.T) {
	c := newCluster(t, "ABC", 1)
	a, b, d := c.nodes[0], c.nodes[1], c.nodes[2]
	c.elect(a, a)
	a.produce("m0")
	c.catchUp(b, d)
	a.produce("m1")
	a.reap(2)
	for _, b.fenced = range []bool{true, false} { // The replica waits while it is fenced.
		term := c.leadership()
		term.ELR = []kafka.BrokerID{b.id}
		a.Lead(term)
		b.fetch()
		b.wantHolds(map[bool]string{true: "m0@1", false: "m0@1 m1@1"}[b.fenced])
	}
	d.kill() // Restart d, whose earlier reports would let it join the ISR.
	d.start()
	d.fetch()
	d.wantHolds("")
}

// The leader has stopped waiting for a replica before removing tombstones. When that replica re-replicates from the
// start, no more tombstones may be removed until it has caught up.
func TestScenario_WaitsAgainForWhoBeginsAnew(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a)
	everywhere := func(want kafka.Offset) {
		t.Helper()
		if got, err := a.Cleanable(time.Hour); err != nil || got.Everywhere != want {
			t.Fatalf("%+v, %v; expected that all have %d", got, err, want)
		}
	}
	a.produce("m0")
	a.flush()
	b.fetch()
	b.flush()
	a.produce("m1")
	a.flush()
	if code := b.report(); code != kafka.ErrNone {
		t.Fatal(code)
	}
	b.ask() // the response is lost
	everywhere(1)
	c.clock.Advance(2 * time.Hour)
	everywhere(2)
	a.reap(2)
	b.fetch()
	b.wantHolds("")
	b.ask()
	everywhere(0)
}

// The disk has room for one and a half copies, and a new leader epoch begins while a replica is setting its old log
// aside to re-replicate. The replica must still catch up.
func TestScenario_InterruptedCopyIsReplaced(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a)
	for range 40 {
		a.produce(strings.Repeat("x", 100_000))
	}
	c.catchUp(b)
	a.produce("m")
	a.flush()
	a.reap(41)
	free, total, err := b.ground.Disk.Space("/data")
	c.must(err)
	capacity := (total - free + b.Log().Size()*3/2) * 8 / 7 // an eighth of the disk is reserved
	b.kill()
	b.ground.Disk.SetCapacity(capacity)
	b.start()
	b.gate.keeping = func() { b.gate.keeping = nil; c.elect(a, a) }
	for range 20 {
		err = b.ask().arrive()
		b.flush()
	}
	if b.Log().End() != a.Log().End() {
		t.Errorf("the replica stays at %d of %d: %v", b.Log().End(), a.Log().End(), err)
	}
}

// A replica in the ELR has an empty log, which its leader never learns, and catches up. When it later becomes
// leader, a replica that missed a removed tombstone must still re-replicate.
func TestScenario_EmptyElectableReplicaInherits(t *testing.T) {
	c := newCluster(t, "ABC", 1)
	a, b, away := c.nodes[0], c.nodes[1], c.nodes[2]
	c.elect(a, a)
	a.produce("value")
	c.catchUp(away)
	a.produce("tombstone")
	a.produce("other")
	a.flush()
	a.clean(2)
	c.must(a.Log().ChangeLedger(func(x compaction.Ledger) compaction.Ledger { return x.Inherit(3, 2) }))
	term := c.leadership()
	term.ELR = []kafka.BrokerID{b.id}
	a.Lead(term)
	c.catchUp(b)
	b.wantHolds("other@1")
	c.elect(b, b)
	c.catchUp(away)
	away.wantHolds("other@1")
}

// A nearly full fetch response has room for an empty batch, but not for the record after it. The empty batch must
// not be sent alone, because old versions of kafka-python fail on that.
func TestRead_NoEmptyBatchWithoutItsRecord(t *testing.T) {
	c := newCluster(t, "A", 1)
	a := c.nodes[0]
	c.elect(a, a)
	a.produce("old")
	a.produce(strings.Repeat("x", 1000))
	a.flush()
	a.clean(1)
	for room, want := range map[int]kafka.Offset{500: 0, 1100: 2, 2000: 2} {
		got := a.ReadForConsumer(partition.ConsumerRead{ReadRequest: partition.ReadRequest{MaxBytes: room, CurrentEpoch: 1,
			LastFetchedEpoch: kafka.NoLeaderEpoch}})
		if r := got.Range; got.Code != kafka.ErrNone || r.End != want || (r.Source == nil) != (want == 0) || !got.More {
			t.Errorf("room for %d bytes: %d bytes up to %d, expected up to %d (%v)", room, r.Length, r.End, want, got.Code)
		}
		if got.Range.Source != nil {
			got.Range.Source.Release()
		}
	}
}

// A replica has missed a tombstone without knowing it. It must keep its log as long as it can be elected.
func TestScenario_ElectableReplicaIsNotEmptied(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	b.fenced = true
	c.elect(a, a)
	a.produce("value")
	c.catchUp(b)
	a.produce("tombstone")
	a.produce("other")
	a.flush()
	a.clean(2)
	a.reap(2)
	b.fenced = false
	term := c.leadership()
	term.ELR = []kafka.BrokerID{b.id}
	a.Lead(term)
	b.Follow(partition.Following{Epoch: c.epoch, Leader: a.id, Electable: true})
	if err := b.ask().arrive(); !errors.Is(err, follower.ErrStillElectable) || b.missed != 2 {
		t.Errorf("%v, and the broker hears of offset %d", err, b.missed)
	}
	b.wantHolds("value@1")
	c.tell()
	b.fetch()
	c.catchUp(b)
	b.wantHolds("other@1")
}

// A power loss has moved the leader's high watermark back. An ELR replica whose log ends there has lost committed
// records, and must be told which tombstones were removed.
func TestScenario_HighWatermarkBelowWhatWasCleaned(t *testing.T) {
	c := newCluster(t, "ABC", 2)
	a, b, d := c.nodes[0], c.nodes[1], c.nodes[2]
	b.fenced = true
	c.elect(a, a, d)
	a.produce("value")
	c.catchUp(b, d)
	a.produce("tombstone")
	a.produce("other")
	a.flush()
	d.fetch()
	d.flush()
	a.produce("uncommitted")
	a.flush()
	if code := d.report(); code != kafka.ErrNone {
		t.Fatal(code)
	}
	c.setISR(a)
	a.clean(2, 3)
	c.must(a.Log().ChangeLedger(func(compaction.Ledger) compaction.Ledger {
		return compaction.Ledger{Cleaned: 3, SupersedeEnd: 3, Reaped: 2}
	}))
	a.powerCut()
	a.open()
	b.fenced = false
	c.elect(a, a)
	if high := a.Offsets().HighWatermark; high != 1 {
		t.Fatalf("the high watermark is %d: the test needs one that has gone back to 1", high)
	}
	term := c.leadership()
	term.ELR = []kafka.BrokerID{b.id, d.id}
	a.Lead(term)
	b.fetch()
	c.catchUp(b)
	b.wantHolds("other@1 uncommitted@1")
}
