package datadir

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
)

// Producer state must be stored before retention removes the segments that it came from, even after a crash between
// the roll and the checkpoint.
func TestCrashDoesNotCostTheProducersOfClosedSegments(t *testing.T) {
	var answers [2]kafka.ErrorCode
	for i := range answers {
		f := newFixture(t)
		l := f.logs[0]
		b := record.NewBuilder(record.Options{})
		b.Append(1000, nil, []byte("x"))
		data, err := b.Build(nil)
		f.must(err)
		record.SetBase(data, 0, 0)
		h, err := record.ParseHeader(data)
		f.must(err)
		span, err := l.Append(data, []record.Header{h}, 1000)
		f.must(err)
		f.d.Submit(f.told[0], l, span, data, 0)
		f.must(l.Roll())
		f.append(0, 1, 800)
		f.barrier()
		if i == 1 {
			f.ground = f.ground.Kill(1)
			_ = f.d.Close()
			f.open()
		}
		f.must(f.d.Checkpoint(t.Context()))
		f.must(f.logs[0].TruncatePrefix(1))
		f.must(f.d.Close())
		f.open()
		h.ProducerID, h.ProducerEpoch, h.BaseSequence = 77, 0, 5
		_, answers[i] = f.logs[0].Producers().Check(h)
	}
	if (answers[0] == kafka.ErrNone) != (answers[1] == kafka.ErrNone) {
		t.Errorf("a new producer at sequence 5 gets %v, and after a crash %v", answers[0], answers[1])
	}
}

// A truncation below records that superseded others in compaction must drop the whole log, because the remaining
// records would lack those keys.
func TestSurrenderBelowWhatSupersededGivesUpAll(t *testing.T) {
	for _, c := range []struct{ before, during, want kafka.Offset }{{2, 2, 2}, {3, 3, 0}, {1, 3, 0}} {
		f := newFixture(t)
		l := f.logs[0]
		for n := range 4 {
			f.append(0, n, 800)
		}
		f.barrier()
		use := func(to kafka.Offset) {
			f.must(l.ChangeLedger(func(x compaction.Ledger) compaction.Ledger { return x.Inherit(to, 0) }))
		}
		use(c.before)
		cut, err := f.d.Surrender(l, 2)
		f.must(err)
		use(c.during)
		f.must(cut())
		if l.End() != c.want {
			t.Errorf("%+v: the log ends at %d", c, l.End())
		}
	}
}
