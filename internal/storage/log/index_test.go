package log_test

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"sort"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// indexedLog is a log in which every batch has one record and an index entry, together with the expected lookup
// results.
type indexedLog struct {
	t      *testing.T
	o      log.Options
	l      *log.Log
	random *rand.Rand
	newest []kafka.Timestamp // the largest timestamp up to each offset
}

func newIndexedLog(t *testing.T, fsys vfs.FS, dir string, seed uint64) *indexedLog {
	x := &indexedLog{t: t, o: testOptions(fsys), random: rand.New(rand.NewPCG(seed, 0))}
	x.o.Dir, x.o.Cache, x.o.Config.IndexIntervalBytes, x.o.Config.SegmentBytes = dir, &log.Cache{}, 0, 1<<30
	var err error
	x.l, err = log.Create(x.o)
	must(t, err)
	t.Cleanup(func() { must(t, x.l.Close()) })
	return x
}

func (x *indexedLog) append(batches int) {
	for range batches {
		ts := kafka.Timestamp(1000 + 2*len(x.newest) + x.random.IntN(6))
		appendBatch(x.t, x.l, 1, 1, ts)
		if n := len(x.newest); n > 0 {
			ts = max(ts, x.newest[n-1])
		}
		x.newest = append(x.newest, ts)
	}
}

func (x *indexedLog) checkpoint() {
	_, err := x.l.Checkpoint()
	must(x.t, err)
}

func (x *indexedLog) reopen() {
	must(x.t, x.l.Close())
	var err error
	x.l, _, err = log.Open(x.o, log.Replay{Clean: true})
	must(x.t, err)
}

func (x *indexedLog) emptyCache() {
	x.o.Cache.Age()
	x.o.Cache.Age()
}

// ask checks a read at offset `at`, and the timestamp lookups for that offset.
func (x *indexedLog) ask(at int) {
	x.t.Helper()
	from, size := kafka.Offset(at), len(batchOf(0, 0, 1, 1, 0, nil))
	r, err := x.l.Read(from, x.l.End(), 3*size, true)
	must(x.t, err)
	r.Source.Release()
	if r.Base != from || r.Position != int64(from-r.Source.Base())*int64(size) || r.Length != int64(r.End-r.Base)*int64(size) {
		x.t.Fatalf("a read at %d has got %+v", from, r)
	}
	ts := x.newest[at]
	want := sort.Search(len(x.newest), func(i int) bool { return x.newest[i] >= ts })
	got, found, err := x.l.OffsetForTimestamp(ts, x.l.End())
	if must(x.t, err); !found || got.Offset != kafka.Offset(want) {
		x.t.Fatalf("time %d is at %+v (%v), want %d", ts, got, found, want)
	}
	if got, _, err = x.l.MaxTimestamp(from + 1); err != nil || got.Timestamp != ts {
		x.t.Fatalf("the largest time up to %d is %+v (%v), want %d", from, got, err, ts)
	}
}

// Lookups must give the same results wherever checkpoints, rolls, truncations and restarts have left the index
// entries.
func TestIndex_AnswersFromFilesAndMemoryAlike(t *testing.T) {
	for seed := range uint64(6) {
		m := newMem(seed)
		x := newIndexedLog(t, m, testDir, seed)
		for range 60 {
			x.append(1 + x.random.IntN(700))
			switch x.random.IntN(12) {
			case 0:
				must(t, x.l.Roll())
			case 1:
				x.reopen()
			case 2:
				x.checkpoint()
				x.newest = x.newest[:max(1, len(x.newest)-x.random.IntN(2000))]
				must(t, x.l.TruncateSuffix(kafka.Offset(len(x.newest))))
			case 3:
				x.emptyCache()
			case 4, 5, 6, 7, 8:
				x.checkpoint()
			}
			for range 10 {
				x.ask(x.random.IntN(len(x.newest)))
				x.ask(len(x.newest) - 1 - x.random.IntN(min(len(x.newest), 800)))
			}
		}
		x.reopen()
		mustCheck(t, m, testDir)
	}
}

// A corrupt or missing index must never be trusted, even if it goes bad after verification or belongs to the active
// segment.
func TestIndex_IsNotBelievedWithoutItsChecksum(t *testing.T) {
	const batches, entry = 3000, 1200
	spoils := map[string]func(m *vfs.Mem) error{
		"position": func(m *vfs.Mem) error { return m.FlipBit(segmentFile(0, ".index"), entry*logfile.IndexEntrySize+7) },
		"gone": func(m *vfs.Mem) error {
			return errors.Join(m.Remove(segmentFile(0, ".index")), m.Remove(segmentFile(0, ".timeindex")))
		},
		"sector": func(m *vfs.Mem) error {
			m.Inject(vfs.Fault{Op: vfs.OpRead, Path: segmentFile(0, ".index")})
			return nil
		},
	}
	for name, spoil := range spoils {
		for _, state := range []string{"open", "open and read", "sealed", "sealed and read"} {
			t.Run(name+", "+state, func(t *testing.T) {
				m := newMem(1)
				x := newIndexedLog(t, m, testDir, 1)
				x.append(batches)
				if state[0] == 's' {
					must(t, x.l.Roll())
				}
				x.checkpoint()
				if len(state) > len("sealed") {
					x.ask(10)
				}
				must(t, spoil(m))
				for at := entry + 5; at > entry-5; at-- {
					x.ask(at)
				}
				x.newest = x.newest[:batches-10]
				must(t, x.l.TruncateSuffix(batches-10))
				x.emptyCache()
				x.ask(entry + 1)
			})
		}
	}
}

// A checkpoint between an append and a read at the tail must not make the read load the index file.
func TestIndex_ReadersAtTheTailOpenNoFile(t *testing.T) {
	x := newIndexedLog(t, newMem(1), testDir, 1)
	x.append(2000)
	x.checkpoint()
	readAll(t, x.l, x.l.End()-20)
	if n := x.o.Cache.Bytes(); n != 0 {
		t.Errorf("%d bytes of index were read", n)
	}
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // a second cycle empties sync.Pools
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	return int64(s.HeapAlloc)
}

// Index entries that are stored on disk must use no heap after writing, after a restart, or after readers have
// finished.
func TestIndex_StoredEntriesCostNoHeap(t *testing.T) {
	const batches = 50_000
	x := newIndexedLog(t, vfs.OS{}, filepath.Join(t.TempDir(), "t-0"), 1)
	x.newest = make([]kafka.Timestamp, 0, 2*batches)
	before := liveHeap()
	flat := func(when string) {
		x.emptyCache()
		if more := liveHeap() - before; more > 2*batches { // in memory, each batch would take 24 bytes
			t.Errorf("%s: %d bytes more", when, more)
		}
	}
	x.append(batches)
	must(t, x.l.Roll())
	x.append(batches)
	x.checkpoint()
	flat("written")
	x.reopen()
	flat("opened")
	for at := 0; at < len(x.newest); at += 100 {
		x.ask(at)
	}
	flat("read")
}

// Every block's checksum must reach the sidecar, whatever happens to the temporary file that holds checksums until
// the segment is sealed.
func TestParkedSums_EndInTheSidecar(t *testing.T) {
	parked := segmentFile(0, ".sums.tmp")
	for name, meanwhile := range map[string]func(*vfs.Mem, *log.Log) error{
		"nothing":     func(*vfs.Mem, *log.Log) error { return nil },
		"rot":         func(m *vfs.Mem, _ *log.Log) error { return m.FlipBit(parked, 100) },
		"gone":        func(m *vfs.Mem, _ *log.Log) error { return m.Remove(parked) },
		"a short cut": func(_ *vfs.Mem, l *log.Log) error { return l.TruncateSuffix(l.End() - 1) },
		"a long cut":  func(_ *vfs.Mem, l *log.Log) error { return l.TruncateSuffix(l.End() - 10) },
	} {
		t.Run(name, func(t *testing.T) {
			m := newMem(1)
			o := testOptions(m)
			o.Config.SegmentBytes = 1 << 30
			l := mustCreate(t, o) // Its cleanup checks the sidecar against the blocks.
			write := func(batches int) {
				for range batches {
					appendBatch(t, l, 1, 1<<20, 1)
				}
				_, err := l.Checkpoint()
				must(t, err)
			}
			write(20)
			if n := l.SumsInMemory(); n > 256 {
				t.Errorf("%d checksums of an open segment are in memory", n)
			}
			must(t, meanwhile(m, l))
			write(17)
			must(t, l.Roll())
			write(0)
			side, err := logfile.ReadSidecar(m, segmentFile(0, ".sidecar"))
			must(t, err)
			for i, sum := range side.Blocks {
				if sum == logfile.NoSum {
					t.Fatalf("block %d has no checksum", i)
				}
			}
			if _, err := m.Stat(parked); !errors.Is(err, fs.ErrNotExist) || l.SumsInMemory() > 0 {
				t.Errorf("after sealing: the file %v, and %d checksums in memory", err, l.SumsInMemory())
			}
		})
	}
}
