package log_test

import (
	"errors"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

func TestRetain_NamesWhatIsGoneDespiteAnError(t *testing.T) {
	for name, c := range map[string]struct {
		fault vfs.Fault
		gone  int
	}{
		"before the start is durable": {vfs.Fault{Op: vfs.OpCreate, Path: logfile.NameBounds + "*"}, 0},
		"after it":                    {vfs.Fault{Op: vfs.OpRename, Path: "*.log*"}, 2},
	} {
		m := newMem(1)
		o := testOptions(m)
		o.Config.RetentionMs = 1
		l, err := log.Create(o)
		must(t, err)
		for range 2 {
			appendBatch(t, l, 1, 10, 1)
			must(t, l.Roll())
		}
		c.fault.Err = vfs.ErrNoSpace
		m.Inject(c.fault)
		deleted, err := l.Retain(1000, l.End())
		if !errors.Is(err, log.ErrNoSpace) || len(deleted) != c.gone || l.Start() != kafka.Offset(c.gone) {
			t.Errorf("%s: the log starts at %d, and %+v are said to be gone: %v", name, l.Start(), deleted, err)
		}
	}
}
