package datadir

import (
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/logfile"
)

// diskSpeed describes a modelled disk. A request occupies the disk for its share of the IOPS or of the bandwidth,
// whichever is longer, and completes one latency later.
type diskSpeed struct {
	name                        string
	latency                     time.Duration
	iops, bandwidth, requestMax int64
	burst                       time.Duration // how much idle time the disk saves for later requests
}

var (
	// basicVolume has the limits of rig.CloudVolume.
	basicVolume = diskSpeed{"basic", time.Millisecond, 3000, 125e6, 1 << 20, 100 * time.Millisecond}
	fastVolume  = diskSpeed{"fast", time.Millisecond, 16_000, 1e9, 256 << 10, 0}
	nvmeDisk    = diskSpeed{"nvme", 50 * time.Microsecond, 200_000, 2e9, 128 << 10, 0}
)

const inodeBytes = 256

// traffic counts a disk's requests and their bytes.
type traffic struct{ requests, bytes int64 }

// timedFS models the write latency of a journaling file system, for use in simulated time. Reads and processor time
// are free. It discards the content of segments and of the journal, so a directory on it cannot be opened again.
type timedFS struct {
	vfs.FS
	speed diskSpeed

	mu        sync.Mutex
	traffic   traffic
	busyUntil time.Time
	dirty     map[string]byteRange // what only the page cache has of each file
	// uncommitted has the files whose inodes the file system has yet to commit, and when their last write completes.
	uncommitted map[string]time.Time
	committed   time.Time // when the last commit completes
}

type byteRange struct{ from, to int64 }

func newTimedFS(under vfs.FS, speed diskSpeed) *timedFS {
	return &timedFS{FS: under, speed: speed, dirty: map[string]byteRange{}, uncommitted: map[string]time.Time{}}
}

// await runs queue under the lock, and sleeps until the time that it returns.
func (t *timedFS) await(queue func() time.Time) {
	t.mu.Lock()
	done := queue()
	t.mu.Unlock()
	time.Sleep(time.Until(done))
}

// queueLocked queues the blocks that r touches, and returns when the disk will have written them.
func (t *timedFS) queueLocked(r byteRange) time.Time {
	if earliest := time.Now().Add(-t.speed.burst); t.busyUntil.Before(earliest) {
		t.busyUntil = earliest
	}
	blocks := (r.to-1)/vfs.BlockSize - r.from/vfs.BlockSize + 1
	for left := blocks * vfs.BlockSize; left > 0; left -= t.speed.requestMax {
		size := min(left, t.speed.requestMax)
		t.busyUntil = t.busyUntil.Add(max(time.Second/time.Duration(t.speed.iops), time.Duration(size*1e9/t.speed.bandwidth)))
		t.traffic.requests++
		t.traffic.bytes += size
	}
	return time.Now().Add(max(time.Until(t.busyUntil), 0) + t.speed.latency)
}

// writeBackLocked queues the dirty bytes of a file below `end`.
func (t *timedFS) writeBackLocked(name string, end int64) time.Time {
	if r, isDirty := t.dirty[name]; isDirty && r.from < end {
		t.uncommitted[name] = t.queueLocked(byteRange{r.from, min(r.to, end)})
		if t.dirty[name] = (byteRange{end, r.to}); end >= r.to {
			delete(t.dirty, name)
		}
	}
	return t.uncommitted[name]
}

// commitLocked writes the inodes of all files whose writes have completed, and then a commit block.
func (t *timedFS) commitLocked() time.Time {
	before, now := len(t.uncommitted), time.Now()
	maps.DeleteFunc(t.uncommitted, func(_ string, written time.Time) bool { return !written.After(now) })
	t.queueLocked(byteRange{to: 2*vfs.BlockSize + int64(before-len(t.uncommitted))*inodeBytes})
	t.committed = t.queueLocked(byteRange{to: vfs.BlockSize}).Add(t.speed.latency)
	return t.committed
}

func (t *timedFS) total() traffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.traffic
}

func (t *timedFS) SyncDir(string) error {
	t.await(t.commitLocked)
	return nil
}

func (*timedFS) Space(string) (free, total int64, err error) { return 1e13, 1e13, nil }

func (t *timedFS) HoldAll(dir string) (vfs.Whole, error) {
	whole, err := vfs.HoldAll(t.FS, dir)
	return timedWhole{whole, t}, err
}

type timedWhole struct {
	vfs.Whole
	fs *timedFS
}

func (w timedWhole) SyncAll() error {
	t := w.fs
	t.await(func() time.Time {
		for _, name := range slices.Sorted(maps.Keys(t.dirty)) {
			t.writeBackLocked(name, t.dirty[name].to)
		}
		return t.busyUntil.Add(t.speed.latency)
	})
	t.await(t.commitLocked)
	return nil
}

func (t *timedFS) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	file, err := t.FS.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	return &timedFile{File: file, fs: t, flag: flag}, nil
}

type timedFile struct {
	vfs.File
	fs   *timedFS
	flag vfs.Flag
}

func (f *timedFile) WriteAt(p []byte, off int64) (int, error) {
	name, r := f.Name(), byteRange{off, off + int64(len(p))}
	f.fs.await(func() time.Time {
		if f.flag&vfs.DataSync != 0 {
			return f.fs.queueLocked(r)
		}
		if old, isDirty := f.fs.dirty[name]; isDirty {
			r = byteRange{min(r.from, old.from), max(r.to, old.to)}
		}
		f.fs.dirty[name] = r
		return time.Now()
	})
	if path.Ext(name) == logfile.SuffixLog || path.Base(name) == journalName {
		return len(p), nil
	}
	return f.File.WriteAt(p, off)
}

func (f *timedFile) StartWriteback(off, n int64) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	f.fs.writeBackLocked(f.Name(), off+n)
}

func (f *timedFile) Writeback(off, n int64) error {
	f.fs.await(func() time.Time { return f.fs.writeBackLocked(f.Name(), off+n) })
	return nil
}

func (f *timedFile) SyncData() error {
	t, name := f.fs, f.Name()
	t.await(func() time.Time { return t.writeBackLocked(name, t.dirty[name].to) })
	t.await(func() time.Time {
		if _, isDue := t.uncommitted[name]; isDue {
			return t.commitLocked()
		}
		return t.committed
	})
	return nil
}

func (f *timedFile) Sync() error { return f.SyncData() }

// Preallocate succeeds, so that small appends are buffered as on ext4 and XFS.
func (*timedFile) Preallocate(int64, int64) error { return nil }
