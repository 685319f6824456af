package archive

import (
	"errors"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/storage/objects"
)

// damageError is the damage of an object of a partition.
type damageError struct {
	entry catalog.Entry
	error
}

func (d damageError) Unwrap() error { return d.error }

// about names the object that an error is about, if that is damage.
func about(e catalog.Entry, err error) error {
	if !IsDamage(err) {
		return err
	}
	return damageError{e, err}
}

// DamageOf reports whether an error is about a manifest, a page or a chunk, and which.
func DamageOf(err error) (archivecall.Damage, bool) {
	d, is := errors.AsType[damageError](err)
	if !is {
		return archivecall.Damage{}, false
	}
	return archivecall.Damage{Entry: d.entry, Why: *objects.ErrorOf(d.error)}, true
}

// pointError is the damage of the object of the point that was chosen.
type pointError struct {
	archive string
	id      meta.PointID
	error
}

func (p pointError) Unwrap() error { return p.error }

// failedChoice names a damaged point, so that its owner records that.
func failedChoice(err error) archivecall.Answer {
	a := archivecall.Answer{Error: objects.ErrorOf(err)}
	if p, is := errors.AsType[pointError](err); is {
		a.Archive, a.Passed = p.archive, []archivecall.Listed{unreadable(p.id, p.error)}
	}
	return a
}
