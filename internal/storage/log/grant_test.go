package log_test

import (
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

func contentOf(t *testing.T, fsys vfs.FS, dir string) string {
	t.Helper()
	entries, err := fsys.ReadDir(dir)
	must(t, err)
	var all []byte
	for _, e := range entries {
		b, err := vfs.ReadFile(fsys, dir+"/"+e.Name, 1<<24)
		must(t, err)
		all = fmt.Appendf(all, "%s %x\n", e.Name, b)
	}
	return string(all)
}

// A recreated topic uses the same file paths, even for compacted segments. A leftover compaction round of the old
// log must not touch the new log's files.
func TestLateRound_LeavesTheNextLogAlone(t *testing.T) {
	write := func(r *log.Rewrite) error {
		_, err := r.Written()
		return err
	}
	abandon := func(r *log.Rewrite) error {
		r.Abandon()
		return nil
	}
	nothing := func(*log.Rewrite) error { return nil }
	for name, steps := range map[string]struct {
		before, after func(*log.Rewrite) error
		want          error
	}{
		"it removes its files":  {write, abandon, nil},
		"it creates its files":  {nothing, write, log.ErrClosed},
		"it wants the exchange": {write, (*log.Rewrite).Replace, log.ErrClosed},
	} {
		m := newMem(1)
		_, old := segmented(t, m, 3)
		late, err := old.Rewrite(0, 45)
		must(t, err)
		must(t, steps.before(late))
		old.Discard()
		must(t, m.RemoveAll(testDir))
		_, next := segmented(t, m, 3)
		must(t, thin(next, 0, 45))
		before := contentOf(t, m, testDir)
		if err := steps.after(late); !errors.Is(err, steps.want) {
			t.Errorf("%s: %v, want %v", name, err, steps.want)
		}
		if contentOf(t, m, testDir) != before {
			t.Errorf("%s: the files of the next log have changed", name)
		}
	}
}

// A compaction round on a closed log must not be reported as a log failure, which would stop the whole data
// directory.
func TestLateRound_IsNoFailureOfTheDisk(t *testing.T) {
	m := newMem(1)
	o, l := segmented(t, m, 3)
	must(t, l.Close())
	o.Failed = func(err error) { t.Errorf("the directory is stopped: %v", err) }
	l, _ = mustOpen(t, o, log.Replay{})
	late, err := l.Rewrite(0, 45)
	must(t, err)
	l.Discard()
	if _, err := late.Written(); !errors.Is(err, log.ErrClosed) {
		t.Errorf("a round goes on in a closed log: %v", err)
	}
}

func TestPermits_EachRemovalIsALine(t *testing.T) {
	o, l := segmented(t, newMem(1), 6) // 15 records per segment
	must(t, l.Close())
	var said strings.Builder
	o.Log = slog.New(slog.NewTextHandler(&said, nil))
	o.Config.RetentionMs, o.Config.RetentionBytes = -1, 0
	l, _ = mustOpen(t, o, log.Replay{})
	must(t, l.SetStart(20))
	_, err := l.Retain(0, 45)
	must(t, err)
	must(t, thin(l, 45, 60))
	must(t, l.TruncateSuffix(75))
	must(t, l.TruncatePrefix(200))
	must(t, l.TruncateSuffix(200)) // removes nothing
	line := regexp.MustCompile(`"removing records" topic=\S+ topic_id=` +
		regexp.QuoteMeta(kafka.UUID(o.Key.TopicID).String()) + ` \S+ (.*)`)
	var got []string
	for _, match := range line.FindAllStringSubmatch(said.String(), -1) {
		got = append(got, match[1])
	}
	want := []string{`from=0 to=20 cause="log start raised"`,
		`from=15 to=45 cause=retention.bytes`, `from=45 to=60 cause="repaired from another replica"`,
		`from=75 to=105 cause="truncated to the leader's log"`, `from=45 to=75 cause="log start raised"`}
	if !slices.Equal(got, want) {
		t.Errorf("the log says:\n%s", said.String())
	}
}
