package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/logfile"
)

// cachedName is the file that names the logs of topics in page-cache mode, from before the
// first of their records counts until all are synced. After a stop that was none in order
// they may lack the newest, and nothing in them says so. It has the form of the recovery
// points.
const cachedName = "holdfast.cached"

// loadCached reads which logs the last process left so. Where the list is damaged it may
// have been any of them. After a stop in order of which the marker tells it is empty.
func (d *Dir) loadCached() error {
	d.mu.cached = make(map[kafka.TopicIDPartition]bool)
	name := path.Join(d.o.Dir, cachedName)
	if d.previous != NoBrokerEpoch {
		err := d.o.Env.FS.Remove(name)
		if err == nil {
			err = d.o.Env.FS.SyncDir(d.o.Dir)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove %s: %w", name, err)
		}
		return nil
	}
	b, err := vfs.ReadFile(d.o.Env.FS, name, pointsMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	list, err := decodePoints(b)
	if errors.Is(err, ErrNewer) {
		return fmt.Errorf("data directory %s: %s: %w", d.o.Dir, cachedName, err)
	}
	if err != nil {
		d.o.Log.Error("the list of logs in page-cache mode is damaged: every log counts as one that may be missing records", "file", name, "error", err)
		if list, err = d.everyLog(); err != nil {
			return err
		}
	}
	for key := range list {
		d.mu.cached[kafka.TopicIDPartition{TopicID: key.TopicID, Partition: key.Partition}] = true
	}
	return nil
}

func (d *Dir) everyLog() (map[journal.Key]points, error) {
	dirs, err := d.PartitionDirs()
	if err != nil {
		return nil, err
	}
	all := make(map[journal.Key]points)
	for _, x := range dirs {
		if id, err := logfile.ReadIdentity(d.o.Env.FS, path.Join(d.o.Dir, x.Dir)); err == nil { // otherwise it does not open either
			all[id.Key] = points{}
		}
	}
	return all, nil
}

// MayLack reports whether the log of the partition was in page-cache mode when the last
// process ended, and not in order: its newest records may be gone.
func (d *Dir) MayLack(id kafka.TopicIDPartition) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.cached[id]
}

// IsCached reports whether the partition is on the list.
func (d *Dir) IsCached(id kafka.TopicIDPartition) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, ok := d.mu.cached[id]
	return ok
}

// NoteCached notes durably that the partitions are in page-cache mode. It precedes the first
// record that counts before it is synced. Calls that change the list do not overlap.
func (d *Dir) NoteCached(ids []kafka.TopicIDPartition) error {
	return d.changeCached(func(cached map[kafka.TopicIDPartition]bool) {
		for _, id := range ids {
			cached[id] = cached[id]
		}
	})
}

// ForgetCached takes off the list what is done with: everything of it is synced, and whoever
// elects leaders knows what it may lack.
func (d *Dir) ForgetCached(done func(kafka.TopicIDPartition) bool) error {
	return d.changeCached(func(cached map[kafka.TopicIDPartition]bool) {
		maps.DeleteFunc(cached, func(id kafka.TopicIDPartition, _ bool) bool { return done(id) })
	})
}

// changeCached changes the list. What is added counts when it is stored; what is taken off
// may come back with the next start, which costs a replica its place and no record.
func (d *Dir) changeCached(change func(map[kafka.TopicIDPartition]bool)) error {
	d.mu.Lock()
	next := maps.Clone(d.mu.cached)
	d.mu.Unlock()
	before := len(next)
	change(next)
	// It only grows or only shrinks, so that another list has another length. A deleted file is written again.
	if len(next) == before && (before == 0 || !d.isDeleted(cachedName)) {
		return nil
	}
	list := make(map[journal.Key]points, len(next))
	for id := range next {
		list[journal.Key{TopicID: id.TopicID, Partition: id.Partition}] = points{}
	}
	if err := d.Err(); err != nil {
		return err
	}
	if err := vfs.WriteFile(d.o.Env.FS, path.Join(d.o.Dir, cachedName), encodePoints(list)); err != nil {
		d.writeFailed("the list of logs in page-cache mode", err)
		return fmt.Errorf("the list of logs in page-cache mode cannot be stored: %w", err)
	}
	d.mu.Lock()
	d.mu.cached = next
	d.mu.Unlock()
	return nil
}
