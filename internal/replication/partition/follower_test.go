package partition_test

import (
	"errors"
	"path"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
)

// onlyFirst leaves the first batch of an answer.
func (f fetching) onlyFirst() fetching {
	h, err := record.ParseHeader(f.answer.Records)
	f.n.c.must(err)
	f.answer.Records = f.answer.Records[:h.Size()]
	return f
}

// What was durable before a cut is not, when other bytes stand there.
func TestFollower_ACutTakesTheDurableEndBack(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a, b)
	a.produce("x")
	c.catchUp(b)
	a.produce("gone")
	a.produce("gone, too")
	a.flush()
	c.elect(b, b)
	b.produce("y")
	b.flush()
	a.fetch() // cut
	if o := a.Offsets(); o.Durable != 1 || o.LogEnd != 1 {
		t.Fatalf("%+v", o)
	}
	a.fetch()
	a.fetch()
	if p, ok := a.Progress(); !ok || p.Durable != 1 {
		t.Errorf("unflushed, it reports %+v, %v", p, ok)
	}
	a.flush()
	if p, _ := a.Progress(); p.Durable != 2 {
		t.Errorf("flushed, it reports %+v", p)
	}
}

// A follower whose records were all deleted at the leader, and whose epochs the
// leader does not know any more, is told to begin anew. Comparing epochs first, it
// would be told to cut what it knows to be committed.
func TestFollower_BelowTheLogStartBeginsAnew(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a, b)
	a.produce("x")
	a.produce("y")
	c.catchUp(b)
	b.kill()
	c.elect(a, a)
	for range 3 {
		a.produce("z")
	}
	a.flush()
	if _, code := a.DeleteRecords(4); code != kafka.ErrNone {
		t.Fatal(code)
	}
	b.start()
	if f := b.ask(); f.answer.Code != kafka.ErrOffsetOutOfRange {
		t.Errorf("B is answered %+v", f.answer)
	}
	c.catchUp(b)
	b.wantHolds("z@2")
	if err := b.Err(); err != nil {
		t.Error(err)
	}
}

// The leader knows no epoch as old as the follower's last one; above the log start
// the follower keeps what it has below the first that the leader knows.
func TestFollower_OfAnEpochBeforeAllOfTheLeaders(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(b, a, b)
	b.produce("x")
	b.produce("y")
	c.catchUp(a)
	b.produce("gone")
	b.flush()
	c.elect(a, a)
	a.produce("z")
	a.flush()
	if _, code := a.DeleteRecords(2); code != kafka.ErrNone {
		t.Fatal(code)
	}
	b.wantHolds("x@1 y@1 gone@1")
	c.catchUp(b)
	b.wantHolds("z@2")
	if err := b.Err(); err != nil {
		t.Error(err)
	}
}

// A fetch from a position that does not match says nothing about what the follower
// has: in page-cache mode it would count.
func TestLeader_CountsNoFetchThatDiverges(t *testing.T) {
	c := newCluster(t, "AB", 1)
	c.settings.Durability = config.DurabilityPageCache
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a, b)
	a.produce("x")
	b.fetch()
	b.fetch()
	a.wantHigh(1)
	a.produce("gone")
	c.elect(b)
	kept := b.produce("kept")
	a.ask() // at 2, of another record at 1
	kept.want(waits)
	b.wantHigh(1)
}

// What the journal says of the high watermark is a proof of loss for a log that ends
// below it. A follower that lags hears of one above its end.
func TestFollower_LagsAndLosesPower(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a)
	for range 4 {
		a.produce("x")
	}
	a.flush()
	for i := range kafka.Offset(3) {
		c.must(b.ask().onlyFirst().arrive())
		b.wantHigh(i + 1)
		b.flush()
	}
	c.must(b.ask().onlyFirst().arrive())
	b.wantHigh(4)
	b.powerCut() // the fourth record was not flushed
	b.open()
	if high, lost := b.Lost(); lost {
		t.Errorf("B says that it lost what was below %d; it ends at %d", high, b.Log().End())
	}
	b.wantHolds("x@1 x@1 x@1")
}

// The epoch of a leadership is in the log from its beginning, where there are
// followers to ask for it, and not where there are none.
func TestLeader_NotesItsEpoch(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a := c.nodes[0]
	c.elect(a, a)
	if got := a.Log().LastEpoch(); got != 1 {
		t.Errorf("epoch %d", got)
	}
	alone := newCluster(t, "A", 1)
	alone.elect(alone.nodes[0], alone.nodes[0])
	if got := alone.nodes[0].Log().LastEpoch(); got != kafka.NoLeaderEpoch {
		t.Errorf("without followers: epoch %d", got)
	}
}

// C lacks what A and B have committed, and an operator makes it the leader all the
// same. A gives its records up, keeps them, and goes on as if they had never been, also
// after a restart.
func TestFollower_SurrendersAfterAForcedRecovery(t *testing.T) {
	c := newCluster(t, "ABC", 2)
	a, b, late := c.nodes[0], c.nodes[1], c.nodes[2]
	c.elect(a, a, b, late)
	a.produce("x")
	c.catchUp(b, late)
	late.deaf, late.fenced = true, true
	c.setISR(a, b)
	a.produce("y")
	a.produce("z")
	c.catchUp(b)
	a.wantHigh(3)
	late.deaf, late.fenced = false, false
	b.surrender = isr.Surrender{Epoch: c.epoch + 1, Cut: 1}
	c.elect(late, late)
	if err := a.ask().arrive(); err == nil || a.Err() == nil {
		t.Fatalf("A cuts what is committed without being told: %v", err)
	}

	c.must(b.ask().arrive())
	b.wantHolds("x@1")
	b.wantHigh(1)
	kept := b.kept()
	if len(kept) != 2 || kept[0] != "y@1" || kept[1] != "z@1" {
		t.Errorf("kept %q", kept)
	}
	c.setISR(late, b)
	late.produce("new")
	c.catchUp(b)
	b.powerCut()
	b.start()
	if high, lost := b.Lost(); lost {
		t.Errorf("after a restart it says that it lost what was below %d", high)
	}
	b.wantHolds("x@1 new@2")
}

// C led before A, and its log ends in a record that nobody else has. B followed A, and
// has to cut below that record, where the logs part.
func TestFollower_SurrendersToAnOldLeader(t *testing.T) {
	c := newCluster(t, "ABC", 2)
	a, b, late := c.nodes[0], c.nodes[1], c.nodes[2]
	c.elect(late, a, b, late)
	late.produce("x")
	c.catchUp(a, b)
	late.produce("never acknowledged")
	late.flush()
	late.deaf, late.fenced = true, true
	c.elect(a, a, b)
	a.produce("y")
	a.produce("z")
	c.catchUp(b)
	a.wantHigh(3)
	late.deaf, late.fenced = false, false
	b.surrender = isr.Surrender{Epoch: c.epoch + 1, Cut: late.Offsets().HighWatermark}
	c.elect(late, late)
	c.must(b.ask().arrive())
	b.wantHolds("x@1")
	c.catchUp(b)
	b.wantHolds("x@1 never acknowledged@1")
}

// B has deleted what the chosen replica still has, and more: its log starts above that
// one's end. It is emptied, and then copies the chosen log from its start.
func TestFollower_SurrendersBelowItsLogStart(t *testing.T) {
	c := newCluster(t, "ABC", 2)
	a, b, late := c.nodes[0], c.nodes[1], c.nodes[2]
	c.elect(a, a, b, late)
	a.produce("x")
	c.catchUp(b, late)
	late.deaf, late.fenced = true, true
	c.setISR(a, b)
	a.produce("y")
	a.produce("z")
	c.catchUp(b)
	a.wantHigh(3)
	if _, code := a.DeleteRecords(2); code != kafka.ErrNone {
		t.Fatal(code)
	}
	a.produce("w")
	c.catchUp(b)
	late.deaf, late.fenced = false, false
	b.surrender = isr.Surrender{Epoch: c.epoch + 1, Cut: 1}
	c.elect(late, late)
	c.must(b.ask().arrive())
	if start, end := b.Log().Start(), b.Log().End(); start != 1 || end != 1 {
		t.Errorf("its log is [%d, %d)", start, end)
	}
	if kept := b.kept(); len(kept) != 2 || kept[0] != "z@1" || kept[1] != "w@1" {
		t.Errorf("kept %q", kept)
	}
	c.setISR(late, b)
	late.produce("new")
	c.catchUp(b)
	b.wantHolds("x@1 new@2")
	b.powerCut()
	b.start()
	b.wantHolds("x@1 new@2")
}

// B is empty, and starts above the end of the chosen replica, which then writes other records there.
func TestFollower_ReopensAnEmptyLogAfterAForcedRecovery(t *testing.T) {
	c := newCluster(t, "ABC", 1)
	a, b, late := c.nodes[0], c.nodes[1], c.nodes[2]
	c.elect(a, a, late)
	a.produce("x")
	c.catchUp(late)
	late.deaf, late.fenced = true, true
	c.setISR(a)
	a.produce("y")
	a.produce("z")
	a.flush()
	if _, code := a.DeleteRecords(3); code != kafka.ErrNone {
		t.Fatal(code)
	}
	b.fetch()
	b.wantHigh(3)
	late.deaf, late.fenced = false, false
	b.surrender = isr.Surrender{Epoch: c.epoch + 1, Cut: 1}
	c.elect(late, late)
	late.produce("new")
	late.produce("newer")
	b.fetch()
	if o := b.Offsets(); o.LogStart != 0 || o.LogEnd != 0 || o.HighWatermark != 0 || o.Durable != 0 {
		t.Errorf("offsets = %+v, want all of them at the leader's log start, 0", o)
	}
	b.powerCut()
	b.start()
	if high, lost := b.Lost(); lost {
		t.Errorf("after a restart, B reports a loss below %d", high)
	}
	c.catchUp(b)
	b.wantHolds("x@1 new@2 newer@2")
}

// A trim has emptied B, which still has its last epoch. The chosen replica has missed that trim.
func TestFollower_ReopensATrimmedLogAfterAForcedRecovery(t *testing.T) {
	c := newCluster(t, "ABC", 1)
	a, b, late := c.nodes[0], c.nodes[1], c.nodes[2]
	c.elect(a, a, b, late)
	a.produce("x")
	a.flush()
	c.catchUp(b)
	c.catchUp(late)
	late.deaf, late.fenced = true, true
	c.setISR(a, b)
	if _, code := a.DeleteRecords(1); code != kafka.ErrNone {
		t.Fatal(code)
	}
	b.fetch()
	b.wantHolds("")
	late.deaf, late.fenced = false, false
	b.surrender = isr.Surrender{Epoch: c.epoch + 1}
	c.elect(late, late)
	late.produce("new")
	c.catchUp(b)
	b.wantHolds("x@1 new@2")
}

func TestFollower_KeepsItsProducersWhenItReopensForABlindLeader(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a)
	a.produceAs(&record.Producer{ID: 7}, "x")
	a.produce("y")
	a.flush()
	if _, code := a.DeleteRecords(2); code != kafka.ErrNone {
		t.Fatal(code)
	}
	f := b.ask()
	f.answer.Producers, f.answer.Epochs = a.Log().ProducersBelow(2), nil
	c.must(f.arrive())
	c.elect(a, a)
	f = b.ask()
	f.answer.LogStart, f.answer.Blind = 1, isr.BlindSpot{Below: c.epoch}
	c.must(f.arrive())
	if start, producers := b.Log().Start(), b.Log().ProducersBelow(1); start != 1 || len(producers) == 0 {
		t.Errorf("the log starts at %d with the producer state %x, want 1 and that of producer 7", start, producers)
	}
}

// A caller that must not wait gets a truncation back. A divergence that names nothing, and any response to a failed
// replica, change nothing either.
func TestFollower_KeepsItsLog(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(b, a, b)
	b.produce("gone")
	c.elect(a, a)
	hurried, idle, late := b.ask(), b.ask(), b.ask()
	hurried.answer.NoWait = true
	if err := hurried.arrive(); !errors.Is(err, partition.ErrWouldWait) {
		t.Errorf("a truncation without waiting: %v, want ErrWouldWait", err)
	}
	idle.answer.Diverging = &partition.EpochEnd{Epoch: 1, End: 1}
	err := idle.arrive()
	if !errors.Is(err, partition.ErrUnfit) {
		t.Errorf("a divergence at the log end: %v, want ErrUnfit", err)
	}
	failure := errors.New("failed")
	b.Failed(failure)
	if err := late.arrive(); !errors.Is(err, failure) {
		t.Errorf("a truncation of a failed replica: %v, want its failure", err)
	}
	b.wantHolds("gone@1")
}

// While B copies what it gives up, the metadata goes on. What was copied is not cut off
// then: another leader may want it.
func TestFollower_CopiesBesideTheMetadata(t *testing.T) {
	c := newCluster(t, "ABC", 2)
	a, b, late := c.nodes[0], c.nodes[1], c.nodes[2]
	c.elect(a, a, b, late)
	a.produce("x")
	c.catchUp(b, late)
	late.deaf, late.fenced = true, true
	c.setISR(a, b)
	a.produce("y")
	c.catchUp(b)
	late.deaf, late.fenced = false, false
	b.surrender = isr.Surrender{Epoch: c.epoch + 1, Cut: 1}
	c.elect(late, late)
	b.gate.keeping = func() {
		b.gate.keeping = nil
		done := make(chan struct{})
		go func() {
			c.elect(late, late)
			close(done)
		}()
		select {
		case <-done:
		case <-time.After(time.Minute): // only a hang
			t.Error("the metadata waits for the copy")
		}
	}
	c.must(b.ask().arrive())
	b.wantHolds("x@1 y@1")
	c.must(b.ask().arrive())
	b.wantHolds("x@1")
	if kept := b.kept(); len(kept) != 1 || kept[0] != "y@1" {
		t.Errorf("kept %q", kept)
	}
}

// A went offline because a leader wanted it to cut what is committed. When it leads
// itself it takes writes again, and when an operator goes on without it, it follows.
func TestFollower_ComesBackAfterADivergence(t *testing.T) {
	for _, leads := range []bool{true, false} {
		c := newCluster(t, "ABC", 1)
		a, b, late := c.nodes[0], c.nodes[1], c.nodes[2]
		c.elect(a, a, b, late)
		a.produce("x")
		c.catchUp(b, late)
		late.deaf, late.fenced = true, true
		c.setISR(a, b)
		a.produce("y")
		c.catchUp(b)
		late.deaf, late.fenced = false, false
		c.elect(late, late)
		if err := a.ask().arrive(); err == nil || a.Err() == nil {
			t.Fatalf("A is not offline: %v", err)
		}
		c.setISR(late)
		if a.Err() == nil {
			t.Error("A is back in the same epoch")
		}
		if h, err := a.Holding(); err != nil || h.End != 2 {
			t.Errorf("A can not be chosen: %+v %v", h, err)
		}
		if leads {
			c.elect(a, a)
			if code := a.Admits(); code != kafka.ErrNone {
				t.Errorf("A leads and refuses writes: %s, %v", code, a.Err())
			}
			a.wantHolds("x@1 y@1")
			continue
		}
		a.surrender = isr.Surrender{Epoch: c.epoch + 1, Cut: 1}
		c.elect(late, late)
		c.must(a.ask().arrive())
		a.wantHolds("x@1")
	}
}

// Nothing tells a topic in page-cache mode what is durable. In a recovery election it
// counts with all that it has; only what no crash takes away is a bound for others.
func TestHolding_PageCache(t *testing.T) {
	c := newCluster(t, "AB", 1)
	c.settings.Durability = config.DurabilityPageCache
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a, b)
	a.produce("x")
	a.produce("y")
	c.catchUp(b)
	if h, err := b.Holding(); err != nil || h.End != b.Log().End() || h.HighWatermark > b.Offsets().Durable {
		t.Errorf("%+v %v of a log that ends at %d", h, err, b.Log().End())
	}
	b.Failed(errors.New("the disk is gone"))
	if h, err := b.Holding(); err == nil {
		t.Errorf("it has failed and offers %+v", h)
	}
}

// kept is what the node has kept of what it cut off.
func (n *node) kept() (values []string) {
	n.c.t.Helper()
	all := path.Join("/data", datadir.KeptName)
	dirs, err := n.ground.FS.ReadDir(all)
	n.c.must(err)
	for _, d := range dirs {
		files, err := n.ground.FS.ReadDir(path.Join(all, d.Name))
		n.c.must(err)
		for _, f := range files {
			b, err := vfs.ReadFile(n.ground.FS, path.Join(all, d.Name, f.Name), 1<<20)
			n.c.must(err)
			values = append(values, batches(n.c.t, b)...)
		}
	}
	return values
}

// TestCloseSegment_BesideACut: a segment is not closed while the log is being cut.
func TestCloseSegment_BesideACut(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	for range 60 {
		c.elect(a, a, b)
		a.produce("x")
		c.catchUp(b)
		for range 5 {
			a.produce("gone")
		}
		a.flush()
		c.elect(b, b)
		b.produce("y")
		b.flush()
		var stop atomic.Bool
		done := make(chan any, 1)
		go func() {
			defer func() { done <- recover() }()
			for !stop.Load() {
				if err := a.CloseSegment(a.Log().Writes()); err != nil {
					panic(err)
				}
			}
		}()
		a.fetch() // cuts
		stop.Store(true)
		if r := <-done; r != nil {
			t.Fatal(r)
		}
		c.catchUp(a)
		if err := a.Err(); err != nil {
			t.Fatal(err)
		}
	}
}
