package log_test

import (
	"bytes"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// All segment files are deleted while the log is open. Segments that are still open must be copied to new files
// without disturbing readers, and each of the others must be reported as lost.
func TestPutBack(t *testing.T) {
	m := newMem(4)
	o := testOptions(m)
	l, err := log.Create(o)
	must(t, err)
	var all []byte
	for s := range 3 {
		for n := range 50 {
			_, b := appendBatch(t, l, 1, 3000+n, 1000)
			all = append(all, b...)
			if s == 1 && n < 3 { // Checkpoints seal the first segment and close its idle file.
				_, err := l.Checkpoint()
				must(t, err)
			}
		}
		if s < 2 {
			must(t, l.Roll())
		}
	}
	held, err := l.Read(l.End()-1, l.End(), 1<<20, true)
	must(t, err)
	for _, base := range []kafka.Offset{0, 50, 100} {
		must(t, m.Remove(segmentFile(base, ".log")))
	}
	gone, _, err := l.Vanished()
	must(t, err)
	if len(gone) != 3 {
		t.Fatalf("%d files are missed", len(gone))
	}
	must(t, l.Roll())
	lost, err := l.PutBack(gone)
	must(t, err)
	if len(lost) != 1 || lost[0].File != segmentFile(0, ".log") {
		t.Fatalf("lost: %v", lost)
	}
	b := make([]byte, held.Length)
	if _, err := held.Source.ReadAt(b, held.Position); err != nil || headerOf(b).BaseOffset != l.End()-1 {
		t.Errorf("a reader that was there before: %v", err)
	}
	held.Source.Release()
	if gone, _, err := l.Vanished(); err != nil || len(gone) > 0 {
		t.Errorf("afterwards %d files are missed, %v", len(gone), err)
	}
	w, err := l.Wound(lost[0])
	if err != nil || w == nil || w.From != 0 || w.To != 50 {
		t.Errorf("to be mended: %+v, %v", w, err)
	}
	must(t, l.Heal(w, all)) // repair with another replica's data
	must(t, l.Close())
	l, _ = mustOpen(t, o, log.Replay{Clean: true, RecoveryPoint: 150})
	if got := readAll(t, l, 0); !bytes.Equal(got, all) {
		t.Error("after a restart the log holds something else")
	}
	must(t, l.Close())
}
