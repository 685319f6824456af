package quorum

import (
	"strings"
	"testing"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
)

// misplace does to a directory what an older version did when a topic got the metadata
// log's name.
func misplace(t *testing.T, g *env.Test, word string, topicsLog bool) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(g.FS.Rename("data/"+LogDirectory, "data/"+LogDirectory+"."+word+asideSuffix))
	if topicsLog {
		o := logOptions(g.FS, g.Clock, "data/"+LogDirectory)
		o.Key = journal.Key{TopicID: kafka.TopicID{7}, Generation: 1}
		l, err := log.Create(o)
		must(err)
		must(l.Close())
	}
	must(g.FS.SyncDir("data"))
	must(g.FS.SyncDir("/")) // as datadir has it
}

// TestReclaim_MetadataLogThatWasMovedAway: the log comes back whole, whatever lies in its
// place, whenever the start is interrupted, and beside the log of an older copy. The topic's
// log stays.
func TestReclaim_MetadataLogThatWasMovedAway(t *testing.T) {
	for name, topicsLog := range map[string]bool{"a topic's log in its place": true, "nothing in its place": false} {
		t.Run(name, func(t *testing.T) {
			for crashAt := 1; ; crashAt++ {
				g := env.NewTest(uint64(crashAt))
				r, err := openRig(t, g)
				if err != nil {
					t.Fatal(err)
				}
				r.must(register(1))
				r.must(create("orders", 2))
				want := r.image.String()
				if err := r.store.close(false); err != nil {
					t.Fatal(err)
				}
				// An older copy was set aside before, with its votes.
				copied := "." + kafka.UUID{5}.String() + asideSuffix
				older := logOptions(g.FS, g.Clock, "data/"+LogDirectory+copied)
				l, err := log.Create(older)
				if err != nil || l.Close() != nil || g.FS.MkdirAll("data/"+StateDirectory+copied) != nil {
					t.Fatal(err)
				}
				misplace(t, g, kafka.UUID{6}.String(), topicsLog)
				g.Disk.CrashAfter(crashAt)
				_, err = openRig(t, g)
				done := err == nil
				g = g.Crash(uint64(crashAt))
				r, err = openRig(t, g)
				if err != nil {
					t.Fatalf("interrupted at operation %d: %v", crashAt, err)
				}
				if got := r.image.TopicByName("orders"); got == nil || len(got.Partitions) != 2 {
					t.Fatalf("interrupted at operation %d:\n%s\nwant\n%s", crashAt, r.image, want)
				}
				entries, err := g.FS.ReadDir("data")
				if err != nil {
					t.Fatal(err)
				}
				kept := false
				for _, e := range entries {
					kept = kept || strings.Contains(e.Name, kafka.TopicID{7}.String())
				}
				if kept != topicsLog {
					t.Errorf("interrupted at operation %d: the topic's log: kept %v of %v", crashAt, kept, topicsLog)
				}
				if done {
					break
				}
			}
		})
	}
}

// TestReclaim_SaysWhatToDo where the log cannot be found.
func TestReclaim_SaysWhatToDo(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(fs vfs.FS, moved string) error
		want  string
	}{
		"gone": {func(fs vfs.FS, moved string) error { return fs.RemoveAll(moved) }, "put that directory back"},
		"twice": {func(fs vfs.FS, moved string) error {
			o := logOptions(fs, env.NewTest(1).Clock, "data/"+LogDirectory+".x"+asideSuffix)
			l, err := log.Create(o)
			if err != nil {
				return err
			}
			return l.Close()
		}, "written last"},
	} {
		g := env.NewTest(1)
		r, err := openRig(t, g)
		if err != nil || r.store.close(false) != nil {
			t.Fatal(err)
		}
		misplace(t, g, "word", true)
		if err := c.spoil(g.FS, "data/"+LogDirectory+".word"+asideSuffix); err != nil {
			t.Fatal(err)
		}
		if _, err := openRig(t, g); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
