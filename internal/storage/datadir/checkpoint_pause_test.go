package datadir

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
)

func TestCheckpoint_AFailedOneIsRepeatedOnlyAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer func() { _ = f.d.Close() }()
		for step := range 4 {
			f.append(0, 100+step, 100<<10)
		}
		f.append(0, 200, 800)
		f.barrier()
		synctest.Wait()
		heal := f.ground.Disk.Inject(vfs.Fault{Op: vfs.OpOpen | vfs.OpCreate, Path: "*index*", Err: syscall.EMFILE})
		if f.d.Checkpoint(t.Context()) == nil {
			t.Fatal("the fault fails no checkpoint")
		}
		for range 1000 {
			f.d.rolled.add(f.logs[0], true)
			f.d.reread.Store(1 << 40) // as after many writes
			f.d.wakeCheckpoint()
			clock.Real{}.Sleep(10 * time.Millisecond)
		}
		if n := f.d.Stats().CheckpointFailures.Load(); n < 2 || n > 10*int64(len(f.logs)) {
			t.Errorf("%d failures in 10 s, want a few for each of %d logs", n, len(f.logs))
		}
		heal()
		checkpoints := f.d.Stats().Checkpoints.Load()
		clock.Real{}.Sleep(checkpointRetryMax + time.Second)
		if f.d.Stats().Checkpoints.Load() == checkpoints {
			t.Error("no checkpoint succeeds after the fault has ended")
		}
	})
}
