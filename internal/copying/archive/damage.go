package archive

import (
	"errors"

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
