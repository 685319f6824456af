package datadir

import (
	"fmt"
	"log/slog"
	"path"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// slowDown makes a journal write take one disk request, and an fsync three, as on ext4.
func slowDown(disk *vfs.Mem, request time.Duration) {
	disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
		switch {
		case op == vfs.OpSync, op == vfs.OpSyncDir:
			return 3 * request
		case op == vfs.OpWrite && path.Base(name) == journalName:
			return request
		}
		return 0
	})
}

// onSlowDisk returns a data directory that has already detected that a disk request takes 200 ms.
func onSlowDisk(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t)
	slowDown(f.ground.Disk, 200*time.Millisecond)
	for n := range roundsJudged {
		f.append(0, n, 800)
		f.barrier()
	}
	return f
}

func TestRouter_Limits(t *testing.T) {
	for name, c := range map[string]struct {
		slowRounds, theirBytes int64
		rate, used             int64
		queued, want           int64
	}{
		"slow and light":             {slowRounds: 6, rate: 30e6, want: lightBurst},
		"slow and heavy":             {slowRounds: 6, rate: 40e6, want: smallPerLog},
		"rounds that are only large": {slowRounds: 6, theirBytes: 3 << 20, want: smallPerLog},
		"a few slow rounds":          {slowRounds: 5, want: smallPerLog},
		"a long queue":               {queued: queueBytesMax, want: smallPerLog},
		"a full queue":               {queued: queueBytesMax + 1, want: tinyPerLog},
		"no room for tiny appends":   {slowRounds: 6, queued: queueBytesMax + roundBytesMax + 1},
		"too much for what is left":  {slowRounds: 6, used: 100 << 20, queued: 10 << 20, want: tinyPerLog},
	} {
		r, now := router{used: c.used, size: 128 << 20}, time.Unix(1000, 0)
		for range c.slowRounds {
			r.flushed(c.theirBytes, 30*time.Millisecond)
		}
		for range 100 {
			now = now.Add(10 * time.Millisecond)
			r.appended(c.rate/100, now)
		}
		if got := r.maxPerLog(c.queued, 16_000); got != c.want {
			t.Errorf("%s: a log may take %d bytes, want %d", name, got, c.want)
		}
	}
}

// On a slow disk, a light load must need only journal writes, even though the new journal has to grow twice.
func TestSlowDisk_ALightLoadWaitsForRoundsOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := onSlowDisk(t)
		defer func() { f.must(f.d.Close()) }()
		for n := range 120 {
			f.append(n%crashLogs, n, 100<<10)
			time.Sleep(100 * time.Millisecond)
		}
		f.barrier()
		if syncs, waits := f.d.stats.BulkSyncs.Load(), f.d.stats.JournalFull.Load(); syncs+waits > 0 {
			t.Errorf("%d syncs of segments, %d waits for the ring", syncs, waits)
		}
		f.crash(1)
		for i := range crashLogs {
			f.verify(i)
		}
	})
}

// throughTheLane slows the disk down and writes continuously, so that log 0 enters the bulk lane (direct segment
// fsyncs) before the slowness is detected.
func throughTheLane(f *fixture) error {
	slowDown(f.ground.Disk, 200*time.Millisecond)
	for n := range 24 {
		for i, size := range [crashLogs]int{70 << 10, 800, 800 + n%8/7*200<<10} {
			if err := appendTo(f.d, f.logs[i], f.told[i], n, size); err != nil {
				return err
			}
		}
		time.Sleep(170 * time.Millisecond)
	}
	return nil
}

func TestSlowDisk_ABusyLogLeavesTheBulkLane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer func() { f.must(f.d.Close()) }()
		f.must(throughTheLane(f))
		before := f.d.stats.BulkSyncs.Load()
		f.must(throughTheLane(f))
		if after := f.d.stats.BulkSyncs.Load(); before == 0 || after > before {
			t.Errorf("%d syncs of segments at first, and %d more later", before, after-before)
		}
	})
}

func TestSlowDisk_CrashAtEveryWrite(t *testing.T) {
	for k, crashed := 0, true; crashed && !t.Failed(); k += strideOr(1) {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.ground.Disk.CrashAfter(k)
			if throughTheLane(f) == nil && f.d.Barrier(f.d.ctx) == nil {
				_ = cutAndGoOn(f.d, f.logs[0], f.told[0]) // the disk may have crashed
			}
			_ = f.d.Close()
			crashed = f.ground.Disk.Crashed()
			for seed := range uint64(2) {
				if err := verifyPromises(f.ground.Crash(uint64(k)*31+seed), mutantNone, f.told, false); err != nil {
					t.Errorf("crash at operation %d, seed %d: %v", k, seed, err)
				}
			}
		})
	}
}

// Copying an append to the journal does not cover earlier bytes that were never submitted, nor a later fence. A log
// with either must stay in the bulk lane.
func TestSlowDisk_GapsAndFencesStayInTheLane(t *testing.T) {
	for name, behind := range map[string]func(*fixture){
		"gap": func(f *fixture) {
			f.spanFor(0, 4, 100<<10)
			f.append(0, 5, 800)
		},
		"fence": func(f *fixture) {
			end := f.logs[0].End()
			f.append(0, 4, 800)
			f.must(f.d.Fence(f.d.ctx, f.logs[0].Key(), end))
			f.must(f.logs[0].TruncateSuffix(end))
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := onSlowDisk(t)
			defer func() { f.must(f.d.Close()) }()
			f.d.Cover(f.told[0], f.logs[0], f.logs[0].End())
			time.Sleep(100 * time.Millisecond) // until the segment's fsyncs have begun
			f.append(0, 3, 800)
			behind(f)
			time.Sleep(10 * time.Second)
			want := f.logs[0].End()
			f.crash(1)
			if got := f.logs[0].End(); got != want {
				t.Errorf("%s: the log ends at %d, want %d", name, got, want)
			}
		})
	}
}

// openLogs opens a data directory with n logs that have large segments.
func openLogs(t *testing.T, e env.Env, n int) (*Dir, []*log.Log) {
	t.Helper()
	d, err := Open(Options{Env: e, Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler)})
	logs := make([]*log.Log, n)
	for i := 0; i < n && err == nil; i++ {
		topic, id := topicOf(i)
		logs[i], _, err = d.OpenLog(topic, id, log.DefaultConfig())
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() }) // the disk may have crashed
	return d, logs
}

// piecesFS tracks the dirty bytes of the only segment, and the largest single writeback.
type piecesFS struct {
	*vfs.Mem
	dirty, most atomic.Int64
	err         error
}

type piecesFile struct {
	vfs.File
	fs *piecesFS
}

func (p *piecesFS) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	f, err := p.Mem.OpenFile(name, flag)
	if err != nil || path.Ext(name) != ".log" {
		return f, err
	}
	return piecesFile{f, p}, nil
}

func (f piecesFile) WriteAt(b []byte, off int64) (int, error) {
	f.fs.dirty.Add(int64(len(b)))
	return f.File.WriteAt(b, off)
}

func (f piecesFile) Writeback(_, n int64) error {
	f.fs.dirty.Add(-n)
	f.fs.most.Store(max(f.fs.most.Load(), n))
	return f.fs.err
}

func TestCheckpoint_WritesOutInPieces(t *testing.T) {
	for _, c := range []struct {
		syncAllAbove int
		err          error
	}{{syncAllAbove, nil}, {0, nil}, {syncAllAbove, syscall.EIO}, {0, syscall.EIO}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			ground := env.NewTest(1)
			fsys := &piecesFS{Mem: ground.Disk, err: c.err}
			ground.Env.FS = fsys
			d, logs := openLogs(t, ground.Env, 1)
			d.o.SyncAllAbove = c.syncAllAbove
			f := &fixture{t: t, logs: [crashLogs]*log.Log{logs[0]}}
			for n := range 20 { // write without syncing, as in page-cache mode
				f.spanFor(0, n, 1<<20)
			}
			err := d.Checkpoint(d.ctx)
			if c.err != nil {
				if d.Err() == nil {
					t.Errorf("the directory goes on after a piece has failed: %v", err)
				}
				return
			}
			f.must(err)
			if most := max(fsys.most.Load(), fsys.dirty.Load()); most > 8<<20 || d.Activity().Syncs < 3 {
				t.Errorf("%d bytes at once, and %d syncs are counted", most, d.Activity().Syncs)
			}
		})
	}
}
