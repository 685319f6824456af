package datadir

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/permit"
)

const (
	// slowDeleteRate is the deletion rate in bytes per second. It is well above the rate at which reassignments add
	// data.
	slowDeleteRate = 200 << 20
	// slowDeleteMin is the size in bytes from which a file is deleted gradually.
	slowDeleteMin = 8 << 20
	// slowDeletesMax is the number of directories that may wait for gradual deletion. Further directories are
	// deleted immediately.
	slowDeletesMax = 256
)

// slowDeleter gradually deletes the replicas that were reassigned to other brokers. Freeing 100 MB at once keeps a
// disk that discards blocks busy for 100 ms, which delays every acknowledgement. Files left at shutdown are deleted
// by the next start.
type slowDeleter struct {
	d     *Dir
	queue chan doomed
}

// take queues a directory, which is already renamed to its trash name, for gradual deletion. If take returns false,
// the caller must delete the directory.
func (s slowDeleter) take(x doomed) bool {
	if x.named.Cause != permit.ReplicaRemoved || s.d.o.Stepped || s.d.Full() || len(s.largeFiles(x.trash)) == 0 {
		return false
	}
	select {
	case s.queue <- x:
		return true
	default:
		return false
	}
}

// largeFiles returns the files in `dir` that are large enough for gradual deletion. Files that cannot be examined
// are skipped; the deletion of the whole directory reports such errors later.
func (s slowDeleter) largeFiles(dir string) (names []string) {
	entries, _ := s.d.o.Env.FS.ReadDir(dir)
	for _, e := range entries {
		names = append(names, path.Join(dir, e.Name))
	}
	return slices.DeleteFunc(names, func(name string) bool {
		info, err := s.d.o.Env.FS.Stat(name)
		return err != nil || info.IsDir || info.Size < slowDeleteMin
	})
}

func (s slowDeleter) run() {
	for ctx := s.d.ctx; ; {
		select {
		case <-ctx.Done():
			return
		case x := <-s.queue:
			if err := s.deleteDir(ctx, x); err != nil && ctx.Err() == nil {
				s.d.o.Log.Error("cannot delete a replica that was moved away; the next start tries again", "dir", x.trash, "error", err)
			}
		}
	}
}

func (s slowDeleter) deleteDir(ctx context.Context, x doomed) error {
	for _, name := range s.largeFiles(x.trash) {
		if err := s.shrink(ctx, x.allowed, name); err != nil {
			return err
		}
	}
	return x.allowed.DeleteAll(x.trash)
}

// shrink unlinks a file and then frees its blocks step by step from the end. If the disk is full, the remaining
// blocks are freed at once.
func (s slowDeleter) shrink(ctx context.Context, allowed permit.Permit, name string) (err error) {
	f, err := s.d.o.Env.FS.OpenFile(name, vfs.Write)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return err
	}
	if err := allowed.Delete(name); err != nil || !vfs.IsUnlinked(f) {
		return err
	}
	unit := vfs.CacheUnit()
	pause := time.Duration(unit) * time.Second / slowDeleteRate
	t := s.d.o.Env.Clock.NewTimer(0)
	defer t.Stop()
	for size -= size % unit; size >= 0 && !s.d.Full(); size -= unit {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.C():
		}
		if err := allowed.TruncateFile(f, size); err != nil {
			return err
		}
		t.Reset(pause)
	}
	return nil
}
