package datadir

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// toldFS notes what the disk is told to begin with in segments.
type toldFS struct {
	vfs.FS
	mu     sync.Mutex
	ranges [][2]int64
}

type toldFile struct {
	vfs.File
	fs *toldFS
}

func (f *toldFS) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	file, err := f.FS.OpenFile(name, flag)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return file, err
	}
	return toldFile{File: file, fs: f}, nil
}

func (f toldFile) StartWriteback(off, n int64) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	f.fs.ranges = append(f.fs.ranges, [2]int64{off, off + n})
}

// What goes through the journal is written to its segment in small portions, not all
// of it when a checkpoint comes: each block once, in order.
func TestWriteback_InPortions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ground := env.NewTest(1)
		fs := &toldFS{FS: ground.Env.FS}
		ground.Env.FS = fs
		d, err := Open(Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		topic, id := topicOf(0)
		l, _, err := d.OpenLog(topic, id, log.DefaultConfig())
		if err != nil {
			t.Fatal(err)
		}
		for i := range 200 {
			if err := appendTo(d, l, &reported{}, i, 10_000); err != nil {
				t.Fatal(err)
			}
			if err := d.Barrier(d.ctx); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		end := int64(0)
		for _, r := range fs.ranges {
			if r[0] != end || r[1]%vfs.BlockSize != 0 || r[1]-r[0] > writebackEvery+(64<<10) {
				t.Errorf("told to begin with %v after %d", r, end)
			}
			end = r[1]
		}
		if size := l.Size(); size < 4*writebackEvery || end < size-writebackEvery {
			t.Errorf("told to begin with %d bytes of %d", end, size)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		l.StartWriteback() // a log that is closed has nothing to begin with
	})
}
