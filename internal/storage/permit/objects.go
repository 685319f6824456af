package permit

import (
	"errors"
	"strings"
)

// ErrNoObjects is returned for an attempt to delete a backup object that the permit does not cover.
var ErrNoObjects = errors.New("an object of the archive cannot be deleted without a permit")

// Objects is a permit to delete backup objects under one directory of the object store. The zero value allows
// nothing.
type Objects struct{ dir string }

// ExpiredIn returns a permit to delete the objects in `dir` that have expired under archive.history.ms. It returns
// ErrUnconfirmed if the settings are not confirmed.
func ExpiredIn(dir string, confirmed Confirmed) (Objects, error) {
	if _, err := confirmed.Time(); err != nil {
		return Objects{}, err
	}
	return Objects{dir}, nil
}

// ProbesDir is the directory of an archive in which a check of the store writes its test objects. These objects
// hold no records.
const ProbesDir = "probes"

// Probes returns a permit to delete the test objects that checks of the store have written to an archive.
func Probes(archive string) Objects { return Objects{archive + "/" + ProbesDir} }

// Allow returns ErrNoObjects if the permit does not cover the named object, and otherwise nil.
func (o Objects) Allow(name string) error {
	if o.dir == "" || !strings.HasPrefix(name, o.dir+"/") {
		return ErrNoObjects
	}
	return nil
}
