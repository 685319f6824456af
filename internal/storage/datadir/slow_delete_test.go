package datadir

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// deleteFixture is a data directory on a real disk, with one log.
type deleteFixture struct {
	*fixture
	removal Removal
}

func newDeleteFixture(t *testing.T) deleteFixture {
	o := Options{Env: env.NewReal(), Dir: t.TempDir() + "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler)}
	s := deleteFixture{fixture: &fixture{t: t, o: o, d: must(Open(o))}}
	t.Cleanup(func() { _ = s.d.Close() })
	s.removal.Topic, s.removal.ID = topicOf(0)
	l, _, err := s.d.OpenLog(s.removal.Topic, s.removal.ID, smallConfig())
	s.must(err)
	s.removal.Log = l
	return s
}

// addSparseFile creates a sparse file in the log's directory and returns it open.
func (s deleteFixture) addSparseFile(name string, size int64) *os.File {
	f := must(os.Create(filepath.Join(s.removal.Log.Dir(), name)))
	s.t.Cleanup(func() { _ = f.Close() })
	s.must(f.Truncate(size))
	return f
}

func (s deleteFixture) trash() int { return len(must(filepath.Glob(s.o.Dir + "/*" + trashSuffix))) }

func TestSweep_CutsOnlyWhatHasNoOtherName(t *testing.T) {
	s, backup := newDeleteFixture(t), t.TempDir()
	alone, linked, outside := s.addSparseFile("alone", slowDeleteMin+1), s.addSparseFile("linked", slowDeleteMin),
		s.addSparseFile("outside", slowDeleteMin)
	s.must(errors.Join(os.Link(linked.Name(), backup+"/linked"),
		os.Rename(outside.Name(), backup+"/outside"), os.Symlink(backup+"/outside", outside.Name())))
	s.must(s.d.Remove(t.Context(), []Removal{s.removal}))
	for until := time.Now().Add(time.Minute); s.trash() > 0; <-time.After(time.Millisecond) {
		if time.Now().After(until) {
			t.Fatal("the directory stays")
		}
	}
	for f, want := range map[*os.File]int64{alone: 0, linked: slowDeleteMin, outside: slowDeleteMin} {
		if size := must(f.Stat()).Size(); size != want {
			t.Errorf("%s has %d bytes, want %d", f.Name(), size, want)
		}
	}
}

func TestSweep_NobodyWaitsForIt(t *testing.T) {
	s := newDeleteFixture(t)
	s.addSparseFile("hours", 1<<40)
	s.must(s.d.Remove(t.Context(), []Removal{s.removal}))
	if s.must(s.d.Close()); s.trash() != 1 {
		t.Fatal("the directory has gone before the stop")
	}
	if s.d = must(Open(s.o)); s.trash() != 0 {
		t.Error("the start has left it")
	}
}

// A purged topic must be deleted immediately, because its space is needed and its erasure has been promised.
func TestSweep_ADeletedTopicGoesAtOnce(t *testing.T) {
	s := newDeleteFixture(t)
	s.addSparseFile("hours", 1<<40)
	s.removal.Deleted = true
	if s.must(s.d.Remove(t.Context(), []Removal{s.removal})); s.trash() != 0 {
		t.Error("the directory is left")
	}
}

// On a full disk a removed log must be deleted immediately, because writes are waiting for the space.
func TestSweep_AFullDiskGetsItsRoomAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		disk := f.ground.Disk
		f.must(vfs.WriteFile(disk, f.logs[2].Dir()+"/large", make([]byte, slowDeleteMin)))
		disk.SetCapacity(1)
		f.o.Env.Clock.Sleep(2 * time.Second)
		disk.SetLatency(f.o.Env.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpRemove && strings.Contains(name, trashSuffix) {
				return time.Second
			}
			return 0
		})
		f.must(f.d.RemoveLog(t.Context(), f.logs[2]))
		for _, e := range must(disk.ReadDir(f.o.Dir)) {
			if strings.HasSuffix(e.Name, trashSuffix) {
				t.Errorf("%s is left to the sweeper", e.Name)
			}
		}
		disk.SetCapacity(0)
		f.must(f.d.Close())
	})
}
