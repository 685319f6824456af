package log_test

import (
	"errors"
	"path"
	"syscall"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// appendEpochs appends ten records in each of the epochs [from, to), so that epoch n has the offsets [10n, 10n+10).
func appendEpochs(t *testing.T, l *log.Log, from, to kafka.LeaderEpoch) {
	t.Helper()
	for epoch := from; epoch < to; epoch++ {
		data := batchOf(l.End(), epoch, 10, 10, 1, nil)
		_, err := l.Append(data, headersOf(data), 1)
		must(t, err)
	}
}

func wantInHistory(t *testing.T, l *log.Log, epoch kafka.LeaderEpoch) {
	t.Helper()
	if got, end := l.EpochHistoryFloor(epoch); got != epoch || end != 10*kafka.Offset(epoch+1) {
		t.Errorf("EpochHistoryFloor(%d) = %d, %d", epoch, got, end)
	}
}

func wantUnknown(t *testing.T, floor func(kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset), epoch kafka.LeaderEpoch) {
	t.Helper()
	if got, end := floor(epoch); got != kafka.NoLeaderEpoch {
		t.Errorf("the floor of epoch %d is %d, up to offset %d, want none", epoch, got, end)
	}
}

// afterCrash opens what a power cut leaves of the log's disk.
func afterCrash(t *testing.T, m *vfs.Mem) *log.Log {
	t.Helper()
	l, _, err := log.Open(testOptions(m.CrashClone(vfs.CrashOptions{})), log.Replay{})
	must(t, err)
	t.Cleanup(l.Discard)
	return l
}

func TestEpochHistory_KeepsTheLastEpochsBelowTheStart(t *testing.T) {
	o := testOptions(newMem(1))
	l := mustCreate(t, o)
	appendEpochs(t, l, 0, 42)
	must(t, l.SetStart(400))
	check := func() {
		wantUnknown(t, l.EpochHistoryFloor, 7)
		wantInHistory(t, l, 8)
		wantInHistory(t, l, 39)
		wantInHistory(t, l, 41)
		wantUnknown(t, l.EpochFloor, 39)
	}
	check()
	must(t, l.Close())
	l, _ = mustOpen(t, o, log.Replay{Clean: true})
	check()
	must(t, l.TruncateSuffix(400))
	wantInHistory(t, l, 39)
	must(t, l.RestartBelow(200))
	wantUnknown(t, l.EpochHistoryFloor, 39)
}

// Epochs 1 and 2 begin after the last checkpoint, and the crash leaves none of their records.
func TestEpochHistory_HasNoGapAfterACrash(t *testing.T) {
	for _, isFull := range []bool{false, true} {
		m := newMem(1)
		l := mustCreate(t, testOptions(m))
		appendEpochs(t, l, 0, 1)
		_, err := l.Checkpoint()
		must(t, err)
		appendEpochs(t, l, 1, 3)
		heal := func() {}
		if isFull {
			heal = m.Inject(vfs.Fault{Op: vfs.OpWrite, Path: logfile.NameEpochs + "*", Err: syscall.ENOSPC})
		}
		must(t, l.SetStart(30))
		if isFull {
			wantUnknown(t, afterCrash(t, m).EpochHistoryFloor, 0)
		} else {
			wantInHistory(t, afterCrash(t, m), 0)
		}
		heal()
	}
}

// An epoch that begins above the new start leaves no gap, so a full disk does not cost the stored history.
func TestEpochHistory_OutlastsATrimOnAFullDisk(t *testing.T) {
	m := newMem(1)
	l := mustCreate(t, testOptions(m))
	appendEpochs(t, l, 0, 2)
	_, err := l.Checkpoint()
	must(t, err)
	l.AssignEpoch(2)
	heal := m.Inject(vfs.Fault{Op: vfs.OpWrite, Path: logfile.NameEpochs + "*", Err: syscall.ENOSPC})
	defer heal()
	must(t, l.SetStart(20))
	wantInHistory(t, afterCrash(t, m), 0)
}

// Compaction gives the fillers below the log start any epoch, so those batches must not count.
func TestEpochHistory_IgnoresBatchesBelowTheStart(t *testing.T) {
	m := newMem(1)
	l, err := log.Create(testOptions(m))
	must(t, err)
	defer l.Discard()
	appendEpochs(t, l, 0, 1)
	appendBatch(t, l, 10, 10, 1)
	appendEpochs(t, l, 2, 3)
	must(t, l.SetStart(20))
	stored := logfile.Epochs{{Epoch: 0, Start: 0}, {Epoch: 1, Start: 10}, {Epoch: 2, Start: 20}}
	must(t, vfs.WriteFile(m, path.Join(testDir, logfile.NameEpochs), stored.Encode()))
	must(t, l.Sync())
	wantInHistory(t, afterCrash(t, m), 1)
	must(t, errors.Join(m.Remove(path.Join(testDir, logfile.NameEpochs)), m.SyncDir(testDir)))
	wantUnknown(t, afterCrash(t, m).EpochHistoryFloor, 1)
}

func TestEpochHistory_EndsWithAnInterruptedRestart(t *testing.T) {
	m := newMem(1)
	l, err := log.Create(testOptions(m))
	must(t, err)
	defer l.Discard()
	appendEpochs(t, l, 0, 1)
	_, err = l.Checkpoint()
	must(t, err)
	m.Inject(vfs.Fault{Path: "*50.log", Err: syscall.EIO})
	if err := l.TruncatePrefix(50); err == nil {
		t.Fatal("the new segment was created")
	}
	reopened := afterCrash(t, m)
	if reopened.Start() != 50 {
		t.Fatalf("the log starts at %d, want 50", reopened.Start())
	}
	wantUnknown(t, reopened.EpochHistoryFloor, 0)
}
