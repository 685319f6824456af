package log_test

import (
	"errors"
	"path"
	"sync"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// deletedProducer has written the batch at offset 0 of logWithProducer.
const deletedProducer kafka.ProducerID = 7

func logWithProducer(t *testing.T) (*log.Log, log.Options, *vfs.Mem) {
	disk := newMem(1)
	o := testOptions(disk)
	l := mustCreate(t, o)
	appendData(t, l, batchOf(0, 0, 1, 10, 1, &record.Producer{ID: deletedProducer}))
	return l, o, disk
}

func appendData(t *testing.T, l *log.Log, batch []byte) []byte {
	t.Helper()
	_, err := l.Append(batch, headersOf(batch), 1)
	must(t, err)
	return batch
}

func wantProducerAfterPowerCuts(t *testing.T, disk *vfs.Mem) {
	t.Helper()
	for seed := range uint64(20) {
		l, _, err := log.Open(testOptions(disk.CrashClone(vfs.CrashOptions{Seed: seed})), log.Replay{})
		must(t, err)
		if !l.Producers().Knows(deletedProducer) {
			t.Errorf("after power cut %d the log has forgotten the producer, want it to know the deleted batch", seed)
		}
		l.Discard()
	}
}

// A log keeps only a few unwritten windows in memory, so it may have none for the segment at which it is to start.
func TestSetStart_KeepsTheProducersAfterManyRolls(t *testing.T) {
	l, _, disk := logWithProducer(t)
	for range 20 {
		must(t, l.Roll())
		appendBatch(t, l, 1, 10, 1)
	}
	must(t, l.Sync())
	must(t, l.SetStart(2))
	wantProducerAfterPowerCuts(t, disk)
}

func TestAppend_BeginsNoSegmentAtTheStartWithoutItsWindow(t *testing.T) {
	l, o, disk := logWithProducer(t)
	o.Config.SegmentBytes = l.Size() + 1
	l.SetConfig(o.Config)
	must(t, errors.Join(l.Sync(), l.SetStart(1)))
	appendBatch(t, l, 1, 10, 1)
	must(t, l.Sync())
	wantProducerAfterPowerCuts(t, disk)
}

// The roll leaves a window in memory that has the name of the durable one.
func TestCheckpoint_KeepsTheWindowBelowTheStartDurable(t *testing.T) {
	l, _, disk := logWithProducer(t)
	must(t, errors.Join(l.Sync(), l.SetStart(1), l.AllowRoll(), l.Roll()))
	appendBatch(t, l, 1, 10, 1)
	appendBatch(t, l, 1, 10, 1)
	must(t, errors.Join(l.Sync(), l.SetStart(2)))
	_, err := l.Checkpoint()
	must(t, err)
	wantProducerAfterPowerCuts(t, disk)
}

// The window that a rewrite stores for the deleted batches must hide nothing above the log start from a replay.
func TestRewrite_KeepsDeletedProducersAndOpenTransactions(t *testing.T) {
	for _, isCorrupt := range []bool{false, true} {
		l, o, disk := logWithProducer(t)
		deletedSize := l.Size()
		txn := record.NewBuilder(record.Options{BaseOffset: 1, Transactional: true, Producer: &record.Producer{ID: 9}})
		txn.Append(1, nil, []byte("open"))
		open, err := txn.Build(nil)
		must(t, err)
		kept := [][]byte{appendData(t, l, open), appendData(t, l, batchOf(2, 0, 1, 10, 1, nil))}
		must(t, l.Roll())
		appendBatch(t, l, 1, 10, 1)
		must(t, errors.Join(l.SetStart(1), l.Close()))
		must(t, disk.Remove(path.Join(testDir, logfile.FileName(3, logfile.SuffixWindow))))
		if isCorrupt {
			must(t, disk.FlipBit(segmentFile(0, logfile.SuffixLog), deletedSize+16))
		}
		l, _, err = log.Open(o, log.Replay{Clean: true})
		must(t, err)
		r, err := l.Rewrite(0, 3)
		must(t, err)
		must(t, errors.Join(r.Add(kept[0]), r.Add(kept[1]), r.Replace()))
		_, err = l.Transactions().Resume(&sync.Mutex{})
		must(t, err)
		for _, each := range []*log.Log{l, afterCrash(t, disk)} {
			if got := each.Transactions().LastStable(4); got != 1 {
				t.Errorf("corrupt %t: last stable offset = %d, want 1", isCorrupt, got)
			}
		}
		wantProducerAfterPowerCuts(t, disk)
		l.Discard()
	}
}

func TestRestart_AFullDiskLeavesAnEmptyLogOnline(t *testing.T) {
	l, _, disk := logWithProducer(t)
	must(t, l.SetStart(1))
	heal := disk.Inject(vfs.Fault{Op: vfs.OpCreate, Path: logfile.NameBounds + "*", Err: vfs.ErrNoSpace})
	if err := l.Restart(1); !errors.Is(err, vfs.ErrNoSpace) || l.Err() != nil {
		t.Errorf("Restart = %v, and the log's error is %v; want a full disk, and none", err, l.Err())
	}
	heal()
	must(t, l.Restart(1))
}

// beforeOpen calls a function before it opens one file.
type beforeOpen struct {
	vfs.FS
	name string
	do   func()
}

func (b *beforeOpen) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	if name == b.name {
		b.do()
	}
	return b.FS.OpenFile(name, flag)
}

// A trim does not wait for the writer, so it can reach the log end while the writer creates the next segment.
func TestSetStart_KeepsTheProducersDuringARoll(t *testing.T) {
	disk := newMem(1)
	o, hook := testOptions(disk), &beforeOpen{FS: disk, name: segmentFile(1, logfile.SuffixLog)}
	o.FS = hook
	l := mustCreate(t, o)
	appendData(t, l, batchOf(0, 0, 1, 10, 1, &record.Producer{ID: deletedProducer}))
	hook.do = sync.OnceFunc(func() { must(t, l.SetStart(1)) })
	must(t, errors.Join(l.Sync(), l.Roll()))
	appendBatch(t, l, 1, 10, 1)
	must(t, l.Sync())
	wantProducerAfterPowerCuts(t, disk)
}
