package datadir

import (
	"path"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/logfile"
)

// Under load, a checkpoint that only frees journal space must cost neither an fsync nor a file write for each log.
func TestCheckpoint_ForSpaceTouchesNoIndexFile(t *testing.T) {
	ground := env.NewTest(1)
	c := mustOpenCrowd(t, ground, mutantNone)
	fill := func() {
		t.Helper()
		if err := c.load(); err != nil {
			t.Fatal(err)
		}
		c.d.runRounds()
	}
	fill()
	c.d.Upkeep(true) // writes the leader epochs
	fill()
	syncs, indexWrites := 0, 0
	ground.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
		if op == vfs.OpSync && path.Ext(name) == logfile.SuffixLog {
			syncs++
		} else if op == vfs.OpWrite && path.Ext(name) == logfile.SuffixIndex {
			indexWrites++
		}
		return 0
	})
	if !c.d.checkpoint(c.d.noted(), forSpace) || c.d.Usage().Used > 0 || syncs+indexWrites > 0 {
		t.Errorf("%d bytes of the journal are in use after %d fsyncs of segments and %d writes of index files",
			c.d.Usage().Used, syncs, indexWrites)
	}
	if err := c.verify(ground.Crash(1)); err != nil {
		t.Error(err)
	}
}
