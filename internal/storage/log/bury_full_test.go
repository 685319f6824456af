package log_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// partlyDeletedLog returns a log that starts at offset 3, and whose retention hit a full disk after renaming
// `renamed` of the expired segment files.
func partlyDeletedLog(t *testing.T, renamed int) (*log.Log, log.Options, *vfs.Mem) {
	m := newMem(1)
	o := testOptions(m)
	o.Config.RetentionMs = 1
	l, err := log.Create(o)
	must(t, err)
	for range 3 {
		appendBatch(t, l, 1, 10, 1)
		must(t, l.Roll())
	}
	m.Inject(vfs.Fault{Op: vfs.OpRename, Path: "*.log*", After: renamed, Times: 1, Err: vfs.ErrNoSpace})
	if _, err := l.Retain(1000, l.End()); !errors.Is(err, log.ErrNoSpace) || l.Start() != 3 {
		t.Fatalf("the log starts at %d: %v", l.Start(), err)
	}
	return l, o, m
}

// segmentFiles returns the names of all segment files, including those renamed for deletion.
func segmentFiles(t *testing.T, m *vfs.Mem, dir string) (names []string) {
	entries, err := m.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		if strings.Contains(e.Name, logfile.SuffixLog) {
			names = append(names, e.Name)
		}
	}
	return names
}

const afterEveryDelay kafka.Timestamp = 1 << 50

func TestSweep_RemovesWhatCouldNotBeRenamed(t *testing.T) {
	for renamed := range 3 {
		l, o, m := partlyDeletedLog(t, renamed)
		_, err := l.Sweep(afterEveryDelay)
		must(t, err)
		if got := segmentFiles(t, m, o.Dir); !slices.Equal(got, []string{logfile.FileName(3, logfile.SuffixLog)}) {
			t.Errorf("after %d renames, %v are left", renamed, got)
		}
	}
}

func TestSweep_SparesANameThatIsInUseAgain(t *testing.T) {
	l, o, m := partlyDeletedLog(t, 0)
	must(t, l.RestartBelow(1))
	appendBatch(t, l, 1, 10, 1)
	_, err := l.Sweep(afterEveryDelay)
	must(t, err)
	if got := segmentFiles(t, m, o.Dir); !slices.Contains(got, logfile.FileName(1, logfile.SuffixLog)) {
		t.Errorf("the log starts at %d, and has %v", l.Start(), got)
	}
}
