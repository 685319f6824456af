package log_test

import (
	"testing"

	"holdfast/internal/storage/log"
)

// A log that is written to requests one checkpoint, and then a second one that finds it idle. After that it holds
// no buffers and requests nothing until the next write.
func TestIdle_TellsOnceAndGivesBack(t *testing.T) {
	o := testOptions(newMem(1))
	o.Config.Journaled = true
	told := 0
	o.Changed = func(*log.Log) { told++ }
	l := mustCreate(t, o)
	checkpoint := func() {
		t.Helper()
		_, err := l.Checkpoint()
		must(t, err)
	}
	checkpoint()
	checkpoint()
	for round := range 3 {
		told = 0
		for range 10 {
			appendBatch(t, l, 1, 100, 1000)
		}
		if told != 1 || l.Spare() == 0 || !l.IsSettled() {
			t.Errorf("round %d: told %d times of ten appends, %d bytes are kept", round, told, l.Spare())
		}
		readAll(t, l, 0)
		checkpoint()
		if told != 2 {
			t.Errorf("round %d: told %d times, want another checkpoint that gives memory back", round, told)
		}
		checkpoint()
		if told != 2 || l.Spare() != 0 || !l.IsSettled() {
			t.Errorf("round %d: told %d times, %d bytes are kept by an idle log", round, told, l.Spare())
		}
	}
}
