package archivestore

import (
	"errors"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/storage/objects"
)

// damageError is an error that identifies a missing or corrupt manifest, page or chunk.
type damageError struct {
	entry archive.Entry
	error
}

func (d damageError) Unwrap() error { return d.error }

// withEntry attaches the entry `e` to `err` if the error means that an object is damaged. Other errors are returned
// unchanged.
func withEntry(e archive.Entry, err error) error {
	if !IsDamage(err) {
		return err
	}
	return damageError{e, err}
}

// DamageOf reports whether `err` is about a damaged manifest, page or chunk, and if so returns which object is
// damaged and why.
func DamageOf(err error) (archivecall.Damage, bool) {
	d, is := errors.AsType[damageError](err)
	if !is {
		return archivecall.Damage{}, false
	}
	return archivecall.Damage{Entry: d.entry, Why: *objects.ErrorOf(d.error)}, true
}

// pointError means that the object of the chosen restore point itself is missing or corrupt.
type pointError struct {
	archive string
	id      meta.PointID
	error
}

func (p pointError) Unwrap() error { return p.error }

// failedChoice builds the reply for a failed Choose. If the restore point is damaged, the reply identifies it, so
// that the archive's owner can record the damage.
func failedChoice(err error) archivecall.Reply {
	a := archivecall.Reply{Error: objects.ErrorOf(err)}
	if p, is := errors.AsType[pointError](err); is {
		a.Archive, a.Skipped = p.archive, []archivecall.PointInfo{unreadable(p.id, p.error)}
	}
	return a
}
