package log

import (
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/logcheck"
)

// Whichever step of a truncation fails, `log check` must not report the data above the truncation offset as lost.
func TestCheck_AfterAnInterruptedCut(t *testing.T) {
	for step, done := 0, false; !done; step++ {
		m := vfs.NewMem(1)
		l := reviewLog(t, m, 1<<20)
		for range 3 {
			if err := reviewAppend(t, l, 1000); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := l.Checkpoint(); err != nil {
			t.Fatal(err)
		}
		heal := m.Inject(vfs.Fault{Op: vfs.OpCreate | vfs.OpOpen | vfs.OpWrite | vfs.OpSync, After: step, Err: ErrClosed})
		done = l.TruncateSuffix(1) == nil
		heal()
		err := logcheck.Check(m, "/d/t-0", func(f logcheck.Finding) {
			if f.Severity == logcheck.Fault {
				t.Errorf("step %d: %v", step, f)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
