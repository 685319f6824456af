package dropsvc

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"sync/atomic"

	"holdfast/internal/platform/turn"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/serving/drop"
)

// FileName is the name of the file in the data directory that stores the evidence of dropped records.
const FileName = "holdfast.signs"

const (
	asideName = FileName + ".unreadable"
	// staleName is a marker file that exists while the evidence file lacks changes that could not be written. The
	// marker is empty, so it can be created on a full disk.
	staleName = FileName + ".stale"
	// fileMax limits how much of the evidence file is read. It exceeds the size of a completely full drop.Tracker.
	fileMax = 256 << 20
)

// file is the state of the evidence file on disk.
type file struct {
	turn     turn.Turn // Guards `revision` and isUnreadable.
	revision uint64
	// isUnreadable is true if the existing file could not be read, and must be copied aside before it is
	// overwritten.
	isUnreadable bool
	failure      atomic.Pointer[string] // The error message of the last write, or nil.
}

func (k *Store) load() *drop.Tracker {
	tracker := k.read()
	if _, err := k.o.Env.FS.Stat(path.Join(k.o.DataDir, staleName)); !errors.Is(err, fs.ErrNotExist) {
		tracker.NoteGap(k.o.Env.Clock.Now())
	}
	return tracker
}

func (k *Store) read() *drop.Tracker {
	bytes, err := vfs.ReadFile(k.o.Env.FS, path.Join(k.o.DataDir, FileName), fileMax)
	if errors.Is(err, fs.ErrNotExist) {
		return drop.NewTracker()
	}
	var tracker *drop.Tracker
	if err == nil {
		tracker, err = drop.Decode(bytes)
	}
	if err != nil {
		k.o.Log.Error("cannot read what producers have dropped before this start; the file is set aside", "file", FileName,
			"to", asideName, "error", err)
		tracker, k.file.isUnreadable = drop.NewTracker(), true
		tracker.NoteGap(k.o.Env.Clock.Now())
	}
	return tracker
}

// save writes the tracker's current state durably if it has changed, and returns the size of the encoding. A write
// error is kept and shown in reports.
func (k *Store) save() (written int) {
	k.file.turn.Take()
	defer k.file.turn.End()
	var stored drop.Part
	edition := k.file.revision
	k.with(func(b *drop.Tracker) {
		if b.Revision() != edition {
			stored, edition = b.Stored(), b.Revision()
		}
	})
	if edition == k.file.revision {
		return 0
	}
	bytes, err := drop.Encode(stored)
	if err == nil {
		err = k.replace(bytes)
	}
	if err := k.markStale(err); err != nil {
		k.file.failure.Store(new(fmt.Sprintf("cannot write %s: %v", FileName, err)))
		return len(bytes)
	}
	k.file.revision = edition
	k.file.failure.Store(nil)
	return len(bytes)
}

// markStale creates the stale marker after a failed write and removes it after a successful write, so that the next
// startup knows whether the file is current. It returns `failure` if that is set, and otherwise its own error.
func (k *Store) markStale(failure error) error {
	name := path.Join(k.o.DataDir, staleName)
	if failure == nil {
		if err := k.o.Env.FS.Remove(name); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	if _, err := k.o.Env.FS.Stat(name); err == nil {
		return failure
	}
	return cmp.Or(failure, vfs.WriteFile(k.o.Env.FS, name, nil))
}

func (k *Store) replace(bytes []byte) error {
	name := path.Join(k.o.DataDir, FileName)
	if !k.file.isUnreadable {
		return vfs.WriteFile(k.o.Env.FS, name, bytes)
	}
	// Copy the unreadable file instead of renaming it. After a rename and a crash, nothing would show that evidence
	// is missing.
	if old, err := vfs.ReadFile(k.o.Env.FS, name, fileMax); err == nil {
		if err := vfs.WriteFile(k.o.Env.FS, path.Join(k.o.DataDir, asideName), old); err != nil {
			return err
		}
	} else if !vfs.BadSector(err) && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	k.file.isUnreadable = false
	return vfs.WriteFile(k.o.Env.FS, name, bytes)
}
