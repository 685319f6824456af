package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// asideName is the file for entries of logs that cannot be opened, so that they
// do not keep the ring from being used. It has the format of a ring.
const asideName = "holdfast.aside"

// loadAside returns the entries that an earlier start put aside.
func (d *Dir) loadAside() ([]journal.Entry, error) {
	name := path.Join(d.o.Dir, asideName)
	if _, err := d.o.Env.FS.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	entries, err := journal.Load(d.o.Env.FS, name)
	if err != nil {
		return nil, fmt.Errorf("data directory %s: %w", d.o.Dir, err)
	}
	return entries, nil
}

// Settle is called when every log that the metadata knows has been opened, not beside that. What
// the journal still holds for others is brought into their segments; what cannot
// be, because a log does not open, is put aside durably. Either way the space in
// the journal can be given back. Directories of no topic stay.
func (d *Dir) Settle() {
	entries, err := d.o.Env.FS.ReadDir(d.o.Dir)
	if err != nil {
		d.o.Log.Error("cannot clean up the journal", "error", err)
		return
	}
	present, open := make(map[journal.Key]bool), make(map[string]bool)
	d.mu.Lock()
	for l, s := range d.mu.logs {
		present[s.key], open[path.Base(l.Dir())] = true, true
	}
	d.mu.Unlock()
	unknown := false // a directory may hold any log
	for _, e := range entries {
		if !e.IsDir || open[e.Name] || strings.HasSuffix(e.Name, damagedSuffix) || strings.HasSuffix(e.Name, trashSuffix) {
			continue // what the journal has of the key is for the log that took its place
		}
		dir := path.Join(d.o.Dir, e.Name)
		id, err := logfile.ReadIdentity(d.o.Env.FS, dir)
		if err == nil {
			present[id.Key] = true
			d.settle(dir, id)
		} else if _, ours := parsePartition(e.Name); ours && !errors.Is(err, log.ErrUnfinished) {
			unknown = true
		}
	}
	d.mu.Lock()
	for key := range d.mu.points {
		if !unknown && !present[key] && !d.mu.missing[key] && len(d.mu.unread[key]) == 0 {
			d.forgetPointsLocked(key)
		}
	}
	d.mu.entered = nil // whoever opens later is one of few, and syncs for itself
	// These may have had a place for every log, which maps never give back.
	d.mu.unread = maps.Collect(maps.All(d.mu.unread))
	for key, list := range d.mu.unread {
		d.mu.unread[key] = slices.Clone(list) // frees the array that the entries of all logs share
	}
	d.mu.noteHigh = maps.Collect(maps.All(d.mu.noteHigh))
	d.mu.cleanLogs = maps.Collect(maps.All(d.mu.cleanLogs))
	left := len(d.mu.unread)
	d.mu.settling = left > 0
	d.mu.Unlock()
	if left > 0 {
		d.putAside()
	}
}

// settle opens and closes a log that nobody uses, if the journal has entries of
// it.
func (d *Dir) settle(dir string, id log.Identity) {
	d.mu.Lock()
	entries, known := d.mu.unread[id.Key], d.mu.points[id.Key]
	open, lost := d.mu.byKey[id.Key] != nil, d.isPointLostLocked(dir)
	d.mu.Unlock()
	if len(entries) == 0 || open {
		return
	}
	o := log.Options{FS: d.o.Env.FS, Clock: d.o.Env.Clock, Dir: dir, Topic: id.Topic, Key: id.Key, Config: log.DefaultConfig(),
		Believed: d.believed}
	o.Stamp = d.o.Stamp
	l, _, err := log.Open(o, log.Replay{Entries: entries, RecoveryPoint: known.recovery, PointLost: lost, LastRun: d.lastRun})
	if err == nil {
		err = l.Close()
	}
	if err == nil {
		err = d.forgetUnread(id.Key)
	}
	if err != nil {
		d.o.Log.Error("cannot clean up a log without a topic", "dir", dir, "error", err)
		return
	}
	d.o.Log.Warn("a partition directory has no open log; it is kept", "dir", dir, "topic", id.Topic, "topic_id", id.Key.TopicID)
}

// putAside saves every entry that no log has taken, and reports whether it could.
// It is tried again with every checkpoint.
func (d *Dir) putAside() bool {
	d.asideTurn <- struct{}{}
	defer func() { <-d.asideTurn }()
	d.mu.Lock()
	keys := make(map[journal.Key]bool, len(d.mu.unread))
	for key := range d.mu.unread {
		keys[key] = true
	}
	d.mu.Unlock()
	if err := d.saveAside(keys); err != nil {
		d.o.Log.Error("the journal contains data of logs that cannot be opened, and it could not be saved elsewhere; its space stays in use", "error", err)
		return false
	}
	d.mu.Lock()
	d.mu.settled = true
	d.mu.Unlock()
	d.o.Log.Error("the journal contains data of logs that cannot be opened; it is kept until they can be", "file", asideName, "logs", len(keys))
	return true
}

// forgetUnread drops the entries of a log that has taken them, or is fenced.
// Where they were put aside, that file forgets them too, before anything is done
// that an old entry could undo after a crash.
func (d *Dir) forgetUnread(key journal.Key) error {
	d.asideTurn <- struct{}{}
	d.mu.Lock()
	delete(d.mu.unread, key)
	rewrite := d.mu.asideKeys[key]
	d.mu.Unlock()
	<-d.asideTurn
	if !rewrite {
		return nil
	}
	return d.pruneAside()
}

// pruneAside takes the logs out of the file that have no unread entries any more. Until then
// their fences are needed.
func (d *Dir) pruneAside() error {
	d.asideTurn <- struct{}{}
	defer func() { <-d.asideTurn }()
	d.mu.Lock()
	keys := maps.Clone(d.mu.asideKeys)
	maps.DeleteFunc(keys, func(key journal.Key, _ bool) bool { return len(d.mu.unread[key]) == 0 })
	same := len(keys) == len(d.mu.asideKeys)
	d.mu.Unlock()
	if same {
		return nil
	}
	return d.saveAside(keys)
}

// saveAside makes the file hold what unread has of keys. The caller holds
// asideTurn.
func (d *Dir) saveAside(keys map[journal.Key]bool) error {
	d.mu.Lock()
	var entries []journal.Entry
	for key, list := range d.mu.unread {
		if keys[key] {
			entries = append(entries, list...)
		}
	}
	d.mu.Unlock()
	name := path.Join(d.o.Dir, asideName)
	if len(entries) > 0 {
		if err := journal.Save(journal.Options{FS: d.o.Env.FS, Name: name, ID: d.newID()}, entries); err != nil {
			return err
		}
	} else {
		if err := d.o.Env.FS.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove %s: %w", name, err)
		}
		if err := d.o.Env.FS.SyncDir(d.o.Dir); err != nil {
			return fmt.Errorf("remove %s: %w", name, err)
		}
	}
	d.mu.Lock()
	d.mu.asideKeys = keys
	d.mu.Unlock()
	return nil
}
