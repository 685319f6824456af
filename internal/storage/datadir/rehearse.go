package datadir

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strings"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// Rehearsal knows what the next start of a directory will find in its journal. It is for
// looking at a directory that no broker has, and changes nothing.
type Rehearsal struct{ d *Dir }

// IsDataDir reports whether a directory is one of a broker.
func IsDataDir(fsys vfs.FS, dir string) bool {
	_, err := fsys.Stat(path.Join(dir, identityName))
	return err == nil
}

// Rehearse reads the journal of a directory and what belongs to it. An error is one that
// the next start would end with.
func Rehearse(fsys vfs.FS, dir string) (*Rehearsal, error) {
	d := &Dir{o: Options{Env: env.Env{FS: fsys, Clock: clock.Real{}}, Dir: dir, Log: slog.New(slog.DiscardHandler)}}
	d.mu.forgotten, d.mu.missing = make(map[journal.Key]forgottenPoints), make(map[journal.Key]bool)
	if _, err := d.readCleanMark(); err != nil {
		return nil, err
	}
	if err := d.loadPoints(); err != nil {
		return nil, err
	}
	var all []journal.Entry
	released := false
	for _, name := range []string{asideName, journalName} {
		r, err := journal.Read(fsys, path.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) && (name == asideName || !d.needsJournal()) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("data directory %s: %w", dir, err)
		}
		all = append(all, r.Entries...)
		if name == journalName {
			released = r.Released
		}
	}
	if err := d.findLostPoints(d.storeDue && released); err != nil {
		return nil, err
	}
	d.mu.noteHigh = notedHigh(all)
	d.mu.unread = d.sort(all)
	return &Rehearsal{d: d}, nil
}

// Identity reads whose directory it is.
func (r *Rehearsal) Identity() (Identity, error) {
	b, err := vfs.ReadFile(r.d.o.Env.FS, path.Join(r.d.o.Dir, identityName), identityMax)
	if err != nil {
		return Identity{}, err
	}
	return decodeIdentity(b)
}

// High is the high watermark that is remembered of a partition, zero where none is.
func (r *Rehearsal) High(id kafka.TopicIDPartition) (high kafka.Offset) {
	for key, known := range r.d.mu.points {
		if key.TopicID == id.TopicID && key.Partition == id.Partition {
			high = max(high, known.high)
		}
	}
	for key, noted := range r.d.mu.noteHigh {
		if key.TopicID == id.TopicID && key.Partition == id.Partition {
			high = max(high, noted)
		}
	}
	return high
}

// needsJournal reports whether the next start would miss it.
func (d *Dir) needsJournal() bool {
	holds, err := d.holdsLogs()
	return !d.clean && (holds || err != nil)
}

// Missing are the logs that held acknowledged data and have no directory any more. Only
// after an orderly stop is that certain: before, what is stored may be older than the
// removal of a partition.
func (r *Rehearsal) Missing() (keys []journal.Key, certain bool, err error) {
	d := r.d
	entries, err := d.o.Env.FS.ReadDir(d.o.Dir)
	if err != nil {
		return nil, false, fmt.Errorf("read %s: %w", d.o.Dir, err)
	}
	there := make(map[journal.Key]bool)
	for _, e := range entries {
		if id, err := logfile.ReadIdentity(d.o.Env.FS, path.Join(d.o.Dir, e.Name)); e.IsDir && err == nil {
			there[id.Key] = true
		} else if e.IsDir && !errors.Is(err, log.ErrUnfinished) {
			return nil, false, nil // it may be any of them, and is reported itself
		}
	}
	for key := range d.mu.points {
		if !there[key] && d.existed(key) {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b journal.Key) int {
		return cmp.Or(bytes.Compare(a.TopicID[:], b.TopicID[:]), cmp.Compare(a.Partition, b.Partition))
	})
	return keys, d.clean, nil
}

// Log tells what opening the log of a partition's directory will do. The error is the one
// that it will end with, a *log.CorruptionError among others.
func (r *Rehearsal) Log(dir string) (log.Report, error) {
	d := r.d
	if strings.HasSuffix(dir, damagedSuffix) || strings.HasSuffix(dir, trashSuffix) {
		return log.Report{}, nil // nobody will open it
	}
	id, err := logfile.ReadIdentity(d.o.Env.FS, dir)
	if err != nil {
		return log.Report{}, err
	}
	_, clean := d.mu.cleanLogs[id.Key]
	return log.Rehearse(log.Options{FS: d.o.Env.FS, Clock: d.o.Env.Clock, Dir: dir, Topic: id.Topic, Key: id.Key,
		Config: log.DefaultConfig()},
		log.Replay{Entries: d.mu.unread[id.Key], RecoveryPoint: d.mu.points[id.Key].recovery, Clean: clean,
			PointLost: d.isPointLostLocked(dir)})
}
