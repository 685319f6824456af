package log_test

import (
	"errors"
	"fmt"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

const (
	mib = 1 << 20
	// In these tests, each offset holds one batch of slightly less than 1 MiB.
	historyBatches, tailBatches = 160, 64
	// headroom is the memory, in MiB, that reads of old data leave free on a small machine.
	headroom = 64
)

// cacheFS simulates the page cache in units of 1 MiB, and counts calls.
type cacheFS struct {
	vfs.FS
	held                   map[piece]bool
	probes, drops, fetched int
	// `memory` is the machine's memory in MiB, or 0 if /proc/meminfo is unavailable. `others` is the memory in use
	// apart from `held`.
	memory, others int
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
	if name == "/proc/meminfo" && c.memory > 0 {
		text := fmt.Appendf(nil, "MemTotal: %d kB\nMemFree: %d kB\n", c.memory<<10, max(c.memory-c.others-len(c.held), 0)<<10)
		if err := errors.Join(c.MkdirAll("/proc"), vfs.WritePrivateFile(c.FS, name, text)); err != nil {
			return nil, err
		}
	}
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
	o.Kept = log.NewKeptHistory(c)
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
	const all, edges = historyBatches + tailBatches, 10 // Pieces at segment boundaries may stay cached or be counted twice.

	run("what was read once is dropped, and the tail stays", func(t *testing.T) {
		if cold := pass(t, 0); cold < historyBatches/2-1 || cold > historyBatches/2+1 {
			t.Errorf("%d reads were cold", cold)
		}
		if len(c.held) > tailBatches+edges || c.fetched > all+edges {
			t.Errorf("%d MiB were read from the disk, and %d are in memory", c.fetched, len(c.held))
		}
		if c.probes > historyBatches/4 || c.drops > historyBatches/2+2 {
			t.Errorf("%d probes and %d drops for %d MiB", c.probes, c.drops, historyBatches)
		}
		before := *c
		if cold := pass(t, historyBatches+1); cold > 0 || c.fetched > before.fetched || c.probes > before.probes || c.drops > before.drops {
			t.Errorf("a reader of the tail costs %d MiB, %d probes and %d drops",
				c.fetched-before.fetched, c.probes-before.probes, c.drops-before.drops)
		}
	})
	run("what was in memory stays", func(t *testing.T) {
		for base := kafka.Offset(0); base < all; base += 100 {
			for at := range int64(100) {
				c.held[piece{segmentFile(base, ".log"), at}] = true
			}
		}
		if cold := pass(t, 0); cold > 0 || c.drops > 0 {
			t.Errorf("%d reads were cold, and there were %d drops", cold, c.drops)
		}
	})
	for name, distance := range map[string]kafka.Offset{"side by side": 0, "one behind the other": 20} {
		run("two readers share what comes from the disk, "+name, func(t *testing.T) {
			var first, second kafka.Offset
			c.read(t, l, &second)
			for second < l.End() {
				if first < l.End() {
					c.read(t, l, &first)
				}
				if first >= second+distance || first == l.End() {
					c.read(t, l, &second)
				}
			}
			if len(c.held) > tailBatches+edges || c.fetched > all+edges {
				t.Errorf("%d MiB were read from the disk, and %d are in memory", c.fetched, len(c.held))
			}
		})
	}
	run("a reader that has gone holds little", func(t *testing.T) {
		c.read(t, l, new(kafka.Offset))
		if pass(t, 0); len(c.held) > 2*tailBatches+edges {
			t.Errorf("%d MiB are in memory", len(c.held))
		}
	})
	run("history stays while memory is free, and is the first to go", func(t *testing.T) {
		c.memory = 400
		pass(t, 0)
		if fetched := c.fetched; pass(t, 0) > 0 || c.fetched > fetched {
			t.Errorf("a second reader costs %d MiB", c.fetched-fetched)
		}
		if o.Kept.GiveBack(); c.drops > 0 {
			t.Errorf("%d drops with free memory", c.drops)
		}
		c.others = c.memory - headroom - len(c.held) + 50
		before := len(c.held)
		if o.Kept.GiveBack(); before-len(c.held) < 50 || before-len(c.held) > 54 {
			t.Errorf("%d MiB were given back, and 50 were needed", before-len(c.held))
		}
		c.others = c.memory
		o.Kept.GiveBack()
		if fetched := c.fetched; len(c.held) > tailBatches+edges || pass(t, historyBatches+1) > 0 || c.fetched > fetched {
			t.Errorf("%d MiB are in a full memory, and the tail costs %d", len(c.held), c.fetched-fetched)
		}
	})
	run("of more than fits, the beginning stays", func(t *testing.T) {
		const room = 80
		c.memory = headroom + room
		pass(t, 0)
		if len(c.held) > room+tailBatches+edges {
			t.Errorf("%d MiB are in memory", len(c.held))
		}
		fetched := c.fetched
		if pass(t, 0); c.fetched-fetched > historyBatches-room+2*edges {
			t.Errorf("a second reader costs %d MiB", c.fetched-fetched)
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
