package brokertest

import (
	"bytes"
	"fmt"
	"path"
	"strings"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/datadir"
)

// Files lists the files with the given suffix in `dir`, which is relative to the broker's data directory.
func (b *Broker) Files(dir, suffix string) (names []string) {
	entries, _ := b.Env.Disk.ReadDir(path.Join(DataDir, dir))
	for _, e := range entries {
		if strings.HasSuffix(e.Name, suffix) {
			names = append(names, path.Join(dir, e.Name))
		}
	}
	return names
}

// Pairs returns the records in the segments of `dir`, as "KEY=VALUE", or "KEY" for a tombstone.
func (b *Broker) Pairs(dir string) (pairs []string) {
	for _, name := range b.Files(dir, ".log") {
		all, err := vfs.ReadFile(b.Env.Disk, path.Join(DataDir, name), 1<<20)
		for len(all) > 0 && err == nil {
			h, _ := record.ParseHeader(all)
			err = record.Iterate(all[:h.Size()], 0, func(r record.Record) error {
				pairs = append(pairs, strings.TrimSuffix(fmt.Sprintf("%s=%s", r.Key, r.Value), "="))
				return nil
			})
			all = all[h.Size():]
		}
		if err != nil {
			b.Cluster.T.Fatal(err)
		}
	}
	return pairs
}

// Tails returns the directories in which the broker has set aside truncated log tails.
func (b *Broker) Tails() (dirs []string) {
	entries, _ := b.Env.FS.ReadDir(path.Join(DataDir, datadir.KeptName))
	for _, e := range entries {
		dirs = append(dirs, path.Join(DataDir, datadir.KeptName, e.Name))
	}
	return dirs
}

// CopyDisk returns a snapshot of the broker's disk.
func (b *Broker) CopyDisk() *vfs.Mem {
	return b.Env.Disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})
}

// RestoreDisk replaces the disk of a stopped broker.
func (b *Broker) RestoreDisk(disk *vfs.Mem) { b.Env.FS, b.Env.Disk = disk, disk }

// DelayDisk delays the operations that must reach the disk: fsyncs and direct writes.
func (b *Broker) DelayDisk(delay func() time.Duration) {
	b.Env.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
		direct := strings.HasSuffix(name, ".journal") || strings.HasSuffix(name, ".probe")
		if op == vfs.OpSync || op == vfs.OpSyncDir || op == vfs.OpWrite && direct {
			return delay()
		}
		return 0
	})
}

// HangDisk blocks all fsyncs and direct writes on the broker's disk for the duration d.
func (b *Broker) HangDisk(d time.Duration) {
	until := time.Now().Add(d)
	b.DelayDisk(func() time.Duration { return time.Until(until) })
}

// SlowDisk delays each fsync and direct write by d.
func (b *Broker) SlowDisk(d time.Duration) { b.DelayDisk(func() time.Duration { return d }) }

// LeaveFree shrinks the broker's disk so that the free space is `sixteenths` sixteenths of the reserve. The reserve
// is an eighth of the disk.
func (b *Broker) LeaveFree(sixteenths int64) {
	free, total, _ := b.Env.FS.Space(DataDir)
	b.Env.Disk.SetCapacity((total - free) * 128 / (128 - sixteenths))
}

// CorruptValueIn flips a bit in the first occurrence of `value` in the segments of `dir`.
func (b *Broker) CorruptValueIn(dir, value string) (undo func()) {
	for _, name := range b.Files(dir, ".log") {
		name = path.Join(DataDir, name)
		all, _ := vfs.ReadFile(b.Env.Disk, name, 1<<20) // a read error is reported below, as value not found
		if at := bytes.Index(all, []byte(value)); at >= 0 {
			put := func(first byte) {
				if err := b.Env.Disk.Corrupt(name, int64(at), []byte{first}); err != nil {
					b.Cluster.T.Fatal(err)
				}
			}
			put(value[0] ^ 1)
			return func() { put(value[0]) }
		}
	}
	b.Cluster.T.Fatalf("broker %d does not have %s", b.ID, value)
	return nil
}
