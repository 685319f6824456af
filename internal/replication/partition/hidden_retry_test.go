package partition_test

import (
	"cmp"
	"context"
	"path"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/logfile"
)

const magicAt = 16

// hideFirstBatch corrupts the first batch of a stopped node, and removes the stored producer tables. The next start then rebuilds
// the table from the batches, and skips that one. It returns the corrupt file.
func (n *node) hideFirstBatch() (segment string) {
	c, dir := n.c, n.Log().Dir()
	files, err := n.ground.Disk.ReadDir(dir)
	c.must(err)
	for _, f := range files {
		switch name := path.Join(dir, f.Name); path.Ext(name) {
		case logfile.SuffixWindow, logfile.SuffixSnapshot:
			c.must(n.ground.Disk.Remove(name))
		case logfile.SuffixLog:
			segment = cmp.Or(segment, name)
		}
	}
	c.must(n.ground.Disk.FlipBit(segment, magicAt))
	return segment
}

func (n *node) restartWithFirstBatchHidden() (segment string) {
	n.c.must(n.dir.Checkpoint(context.Background()))
	n.kill()
	segment = n.hideFirstBatch()
	n.start()
	return segment
}

func TestRepeated_CorruptionHidesTheFirstCopy(t *testing.T) {
	for names, want := range map[string]kafka.ErrorCode{"AB": kafka.ErrKafkaStorageError, "A": kafka.ErrNone} {
		c := newCluster(t, names, 1)
		a := c.nodes[0]
		c.elect(a, c.nodes...)
		first := sent{value: "x"}
		a.send(first)
		a.flush()
		c.must(a.Log().Roll())
		a.produce("y")
		a.flush()
		segment := a.restartWithFirstBatchHidden()
		c.elect(a, c.nodes...)

		if got := a.send(first).Code; got != want {
			t.Fatalf("replicas %s: the retry gets %v, want %v", names, got, want)
		}
		if got := a.produce("without a producer id").Code; got != kafka.ErrNone {
			t.Errorf("replicas %s: a plain write gets %v, want no error", names, got)
		}
		if want == kafka.ErrNone {
			continue
		}
		c.must(a.ground.Disk.FlipBit(segment, magicAt))
		c.must(a.ResumeStable())
		if got := a.send(first); got.Code != kafka.ErrNone || got.Receipt.Base != 0 {
			t.Errorf("after the repair, the retry gets %v at offset %d, want the original's offset 0", got.Code, got.Receipt.Base)
		}
	}
}

// The repair of a compacted segment stores the checksums anew, while the producer table lacks the hidden batch.
func TestRepeated_TheChecksumOutlivesARepair(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a := c.nodes[0]
	c.elect(a, a)
	first := sent{value: "x"}
	a.send(first)
	a.flush()
	a.emptyFirstBatch()
	a.produceAs(&record.Producer{ID: 8}, "y")
	a.flush()
	c.must(a.Log().Roll())
	c.must(a.Log().ChangeLedger(func(l compaction.Ledger) compaction.Ledger { return l.Inherit(2, 0) }))
	rng, err := a.Log().ReadVerified(0, 1, 1, true)
	c.must(err)
	intact, err := rng.AppendAndRelease(nil)
	c.must(err)
	a.restartWithFirstBatchHidden()
	c.elect(a, a)
	a.send(first).want(kafka.ErrKafkaStorageError)

	l := a.Log()
	corrupt, err := l.Wound(l.Transactions().HiddenBatches())
	c.must(err)
	r, err := l.Remake(corrupt, l.CompactionState())
	c.must(err)
	c.must(r.AddCopy(intact, l.CompactionState()))
	c.must(r.Replace())
	c.must(a.ResumeStable())
	a.send(sent{value: "z"}).want(kafka.ErrUnknownProducerID)
	if got := a.send(first); got.Code != kafka.ErrNone || got.Receipt.Base != 0 {
		t.Errorf("after the repair, the retry gets %v at offset %d, want the original's offset 0", got.Code, got.Receipt.Base)
	}
}
