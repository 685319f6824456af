package log_test

import (
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// After a crash, recovery estimates the last append time. Later restarts must keep that estimate as if it were a
// real append time.
func TestLastAppend_OutlastsStartsAfterACrash(t *testing.T) {
	const appended, ran = 1_000_000, 1_010_000
	m := newMem(1)
	l, err := log.Create(testOptions(m))
	must(t, err)
	want := func(at kafka.Timestamp) {
		t.Helper()
		if got := l.Ages().LastAppend(); got != at {
			t.Errorf("the last append was at %d, want %d", got, at)
		}
	}
	crash := func(ranAt, point int64) {
		m = m.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})
		l.Discard()
		l, _, err = log.Open(testOptions(m), log.Replay{RecoveryPoint: kafka.Offset(point),
			LastRun: log.LastRun{RanAt: kafka.Timestamp(ranAt), CheckpointEvery: 30 * time.Second}})
		must(t, err)
	}
	appendBatch(t, l, 1, 10, appended)
	must(t, l.Sync())
	want(appended)
	crash(ran, 0)
	want(ran - 30_000)
	crash(2*ran, 0)
	want(ran - 30_000)
	_, err = l.Checkpoint()
	must(t, err)
	crash(3*ran, 1)
	want(ran - 30_000)

	appendBatch(t, l, 1, 10, appended)
	must(t, l.Sync())
	crash(4*ran, 2) // a light checkpoint stored only the recovery point
	want(4*ran - 60_000)
	l.Discard()
}
