package log_test

import (
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

const (
	mib = 1 << 20
	// In these tests, each offset holds one batch of slightly less than 1 MiB.
	historyBatches, tailBatches = 160, 64
)

// cacheFS simulates the page cache in units of 1 MiB, and counts calls.
type cacheFS struct {
	vfs.FS
	held                   map[piece]bool
	probes, drops, fetched int
}

type piece struct {
	name string
	at   int64
}

type cacheFile struct {
	vfs.File
	fs *cacheFS
}

func (c *cacheFS) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	f, err := c.FS.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	return cacheFile{f, c}, nil
}

func (f cacheFile) Cached(off int64) bool {
	f.fs.probes++
	return f.fs.held[piece{f.Name(), off / mib}]
}

func (f cacheFile) DropCache(off, n int64) {
	f.fs.drops++
	for at := (off + mib - 1) / mib; (at+1)*mib <= off+n; at++ {
		delete(f.fs.held, piece{f.Name(), at})
	}
}

// read reads two batches, simulates the kernel's readahead, and reports whether the read was cold.
func (c *cacheFS) read(t *testing.T, l *log.Log, from *kafka.Offset) (cold bool) {
	t.Helper()
	r, err := l.Read(*from, l.End(), 2*mib, true)
	must(t, err)
	defer r.Source.Release()
	for at := r.Position / mib; at <= (r.Position+r.Length)/mib+1; at++ {
		if p := (piece{r.Source.Name(), at}); !c.held[p] {
			c.held[p] = true
			c.fetched++
		}
	}
	*from = r.End
	return r.Cold
}

func TestHistory(t *testing.T) {
	c := &cacheFS{FS: newMem(1)}
	o := testOptions(c)
	o.Config.SegmentBytes = 100 * mib
	l, err := log.Create(o)
	must(t, err)
	defer l.Close()
	for range historyBatches + tailBatches {
		appendBatch(t, l, 1, mib-100, 1)
	}
	// pass reads from an offset to the log end, and returns the number of cold reads.
	pass := func(t *testing.T, from kafka.Offset) (cold int) {
		for from < l.End() {
			if c.read(t, l, &from) {
				cold++
			}
		}
		return cold
	}
	run := func(name string, test func(*testing.T)) {
		*c = cacheFS{FS: c.FS, held: map[piece]bool{}}
		l.ForgetReaders()
		t.Run(name, test)
	}
	const all, edges = historyBatches + tailBatches, 10 // Pieces at segment boundaries may be counted twice.

	run("only the first reader waits for the disk", func(t *testing.T) {
		if cold := pass(t, 0); cold < historyBatches/2-1 || cold > historyBatches/2+1 {
			t.Errorf("%d reads were cold, want about %d", cold, historyBatches/2)
		}
		if c.probes > historyBatches/4 {
			t.Errorf("%d probes for %d MiB, want at most one for 4 MiB", c.probes, historyBatches)
		}
		if cold := pass(t, 0); cold > 0 || c.fetched > all+edges || c.drops > 0 {
			t.Errorf("a second reader had %d cold reads, after %d drops; %d MiB came from the disk, want %d", cold, c.drops, c.fetched, all)
		}
	})
	run("a reader of the tail costs no probe", func(t *testing.T) {
		if cold := pass(t, historyBatches+1); cold > 0 || c.probes > 0 {
			t.Errorf("%d cold reads and %d probes, want none", cold, c.probes)
		}
	})
	run("readers are remembered up to a limit", func(t *testing.T) {
		for from := range kafka.Offset(50) {
			c.read(t, l, new(3*from))
		}
		if n := l.ForgetReaders(); n != 8 {
			t.Errorf("%d readers are remembered", n)
		}
	})
}
