package log_test

import (
	"bytes"
	"testing"

	"holdfast/internal/storage/log"
)

// An older segment has lost its sidecar and is rescanned. Leader epochs that began in the active segment before the
// last checkpoint must still be known.
func TestRecover_EpochsOfTheOpenSegment(t *testing.T) {
	m := newMem(1)
	o, l := segmented(t, m, 2)
	epoch, end := l.EpochEnd(2)
	must(t, l.Close())
	must(t, m.Remove(segmentFile(0, ".sidecar")))
	l, _ = mustOpen(t, o, log.Replay{RecoveryPoint: 45})
	if e, at := l.EpochEnd(2); e != epoch || at != end {
		t.Errorf("epoch %d ends at %d, before at %d", e, at, end)
	}
	readAll(t, l, 0)
}

// One sidecar is missing, so recovery wants the leader epochs from the next one, which is corrupt after its header.
// Recovery must scan that segment instead.
func TestRecover_TwoSidecars(t *testing.T) {
	m := newMem(1)
	o, l := segmented(t, m, 3)
	epoch, end := l.EpochEnd(1)
	want := readAll(t, l, 0)
	must(t, l.Close())
	must(t, m.Remove(segmentFile(0, ".sidecar")))
	must(t, m.FlipBit(segmentFile(15, ".sidecar"), 120))
	l, _ = mustOpen(t, o, log.Replay{RecoveryPoint: 60})
	if e, at := l.EpochEnd(1); e != epoch || at != end {
		t.Errorf("epoch %d ends at %d, before at %d", e, at, end)
	}
	if !bytes.Equal(readAll(t, l, 0), want) {
		t.Error("the log holds something else")
	}
	must(t, l.Close())
	must(t, m.Remove(testDir+"/leader-epoch-checkpoint"))
	must(t, m.FlipBit(segmentFile(15, ".sidecar"), 120))
	l, _ = mustOpen(t, o, log.Replay{RecoveryPoint: 60})
	if e, at := l.EpochEnd(1); e != epoch || at != end {
		t.Errorf("without the file of leader epochs, epoch %d ends at %d, before at %d", e, at, end)
	}
	must(t, m.FlipBit(segmentFile(15, ".sidecar"), 120)) // undo, for the final check
}
