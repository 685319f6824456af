package permit

import (
	"errors"
	"strings"
)

// ErrNoObjects refuses the deletion of an object that its permit does not cover.
var ErrNoObjects = errors.New("an object of the archive cannot be deleted without a permit")

// Objects allows objects of an archive to be deleted, below one directory of its store. The zero value allows nothing.
type Objects struct{ dir string }

// ExpiredIn is for what archive.history.ms has ended. The error is ErrUnconfirmed.
func ExpiredIn(dir string, confirmed Confirmed) (Objects, error) {
	if _, err := confirmed.Time(); err != nil {
		return Objects{}, err
	}
	return Objects{dir}, nil
}

// ProbesDir is the directory of an archive in which a check writes its objects. They hold no records.
const ProbesDir = "probes"

// Probes is for the objects of checks in an archive.
func Probes(archive string) Objects { return Objects{archive + "/" + ProbesDir} }

// Allow returns ErrNoObjects for a name that it does not cover.
func (o Objects) Allow(name string) error {
	if o.dir == "" || !strings.HasPrefix(name, o.dir+"/") {
		return ErrNoObjects
	}
	return nil
}
