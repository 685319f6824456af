package datadir

import (
	"syscall"
	"testing"

	"holdfast/internal/platform/vfs"
)

// cutBelowItsPoint truncates log 0 to offset 3 while its stored recovery point is 9.
func (f *fixture) cutBelowItsPoint() {
	f.t.Helper()
	for n := range 9 {
		f.append(0, n, 800)
	}
	f.barrier()
	f.must(f.d.Checkpoint(f.t.Context()))
	f.must(f.d.Cut(f.logs[0], 3))
	f.told[0].forget(3)
}

// After a truncation, the stored recovery point is above the log end until the next one is stored. Whatever happens
// meanwhile, recovery must not trust the stale point.
func TestCut_OpensWhateverFollows(t *testing.T) {
	for name, then := range map[string]func(f *fixture){
		"it begins anew below the old end": func(f *fixture) {
			f.must(f.d.Restart(f.logs[0], 5))
			f.told[0] = &reported{}
			f.must(appendTo(f.d, f.logs[0], &reported{}, 20, 800))
			f.barrier()
		},
		"a crash, and a checkpoint that cannot store its points": func(f *fixture) {
			f.crash(1)
			f.ground.Disk.Inject(vfs.Fault{Op: vfs.OpCreate, Path: pointsName + "*", Err: syscall.ENOSPC})
			_ = f.d.Checkpoint(f.t.Context())
			_, _ = f.logs[0].Checkpoint()
			_, _ = f.logs[0].Checkpoint()
		},
		"further cuts that fail after their checkpoints": func(f *fixture) {
			for range 2 {
				if f.d.Cut(f.logs[0], -1) == nil {
					f.t.Fatal("cut below the start")
				}
			}
		},
		"a start at which it belongs to no topic": func(f *fixture) {
			f.append(0, 20, 800)
			f.barrier()
			f.reopen(1)
			f.d.Settle()
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			defer func() { _ = f.d.Close() }()
			f.cutBelowItsPoint()
			then(f)
			f.crash(2)
			if end, _ := f.told[0].promise(); end > 0 {
				f.verify(0)
			}
		})
	}
}

// A log must eventually forget its truncation, or every checkpoint would have to process it.
func TestCut_IsForgottenInTheEnd(t *testing.T) {
	f := newFixture(t)
	defer func() { _ = f.d.Close() }()
	f.cutBelowItsPoint()
	f.crash(1)
	for range 5 {
		f.must(f.d.Checkpoint(t.Context()))
	}
	if left := f.d.changed.take(); len(left) > 0 {
		t.Errorf("%d logs still wait for a checkpoint", len(left))
	}
}
