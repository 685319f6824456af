package datadir

import (
	"testing"
	"testing/synctest"

	"holdfast/internal/platform/vfs"
)

// TestClose_OnAFullDisk: wherever a stop runs out of space, it leaves no mark that
// claims more than is on the disk (KAFKA-13773), and the next start has every record
// that was promised. Log 2 is in page-cache mode: only a mark vouches for its end.
func TestClose_OnAFullDisk(t *testing.T) {
	const epoch, cached = 7, 20
	stop := func(t *testing.T, fill func(*vfs.Mem)) (inOrder bool) {
		f := newFixture(t)
		f.append(0, 1, 800)
		f.append(1, 1, 100<<10)
		for n := range cached {
			f.spanFor(2, n, 3000)
		}
		f.barrier()
		f.d.SetEpoch(epoch)
		fill(f.ground.Disk)
		inOrder = f.d.Close() == nil
		f.ground = f.ground.Crash(1)
		f.ground.Disk.SetCapacity(0)
		f.open()
		defer func() { f.must(f.d.Close()) }()
		f.verify(0)
		f.verify(1)
		if end := f.logs[2].End(); f.d.WasClean() && end != cached {
			t.Errorf("the mark claims a stop in order, and log 2 ends at %d", end)
		}
		if got := f.d.PreviousEpoch(); inOrder != (got == epoch) || inOrder && !f.d.WasClean() {
			t.Errorf("stopped in order: %v; the next start finds epoch %d, clean %v", inOrder, got, f.d.WasClean())
		}
		return inOrder
	}
	synctest.Test(t, func(t *testing.T) {
		room := int64(0)
		for !stop(t, func(m *vfs.Mem) {
			free, total, _ := m.Space("/")
			m.SetCapacity(total - free + room*vfs.BlockSize)
		}) {
			room++
		}
		if room == 0 {
			t.Error("a stop on a full disk needs no space: nothing was shown")
		}
		// Some file systems find the space for what was written when it is synced.
		if stop(t, func(m *vfs.Mem) { m.Inject(vfs.Fault{Op: vfs.OpSync, Path: "*.log", Err: vfs.ErrNoSpace}) }) {
			t.Error("a stop that synced no log is in order")
		}
	})
}
