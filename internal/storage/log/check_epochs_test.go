package log

import (
	"errors"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/logcheck"
	"holdfast/internal/storage/logfile"
)

func TestCheck_WarnsOfEpochsThatCannotBeRead(t *testing.T) {
	const file = "/d/t-0/" + logfile.NameEpochs
	for name, c := range map[string]struct {
		spoil func(*vfs.Mem) error
		want  int
	}{
		"intact":  {func(*vfs.Mem) error { return nil }, 0},
		"missing": {func(m *vfs.Mem) error { return m.Remove(file) }, 1},
		"damaged": {func(m *vfs.Mem) error { return vfs.WriteFile(m, file, []byte("no epochs\n")) }, 1},
	} {
		m := vfs.NewMem(1)
		l := reviewLog(t, m, 1<<20)
		appended := reviewAppend(t, l, 1000)
		_, err := l.Checkpoint()
		if err := errors.Join(appended, err, c.spoil(m)); err != nil {
			t.Fatal(err)
		}
		warnings := 0
		err = logcheck.Check(m, "/d/t-0", func(f logcheck.Finding) {
			if f.Kind == logcheck.KindEpochs && f.Severity == logcheck.Warning {
				warnings++
			}
		})
		if err != nil || warnings != c.want {
			t.Errorf("%s: %d warnings, want %d: %v", name, warnings, c.want, err)
		}
	}
}
