package objects

import (
	"context"

	"holdfast/internal/platform/caused"
	"holdfast/internal/storage/permit"
)

// Store has objects under names such as a/b/c. It is safe for concurrent use.
type Store interface {
	// Put stores a new object. After an error it may still be reading content, which must then stay as it is.
	Put(ctx context.Context, name string, content []byte) error
	// Get reads up to most bytes, at least one, from a position on. It returns fewer only where the object ends.
	Get(ctx context.Context, name string, from int64, most int) ([]byte, error)
	// List names what lies directly in a directory, in no order; "" is the top. One that does not exist is empty.
	// It refuses more than ListMax.
	List(ctx context.Context, dir string) ([]Entry, error)
	// Delete succeeds also where there is no such object.
	Delete(ctx context.Context, allowed permit.Objects, name string) error
	// DeleteAll takes any number of names, and counts those that are gone, also beside an error. One that cannot be deleted keeps no
	// other, and gives the error. It ends early if the store fails, or refuses a whole batch. A name that the permit does not cover
	// refuses all.
	DeleteAll(ctx context.Context, allowed permit.Objects, names []string) (gone int, _ error)
}

// Entry is an object or a directory.
type Entry struct {
	Name  string // without its directory
	IsDir bool
	Size  int64 // of an object, or SizeUnknown; 0 for a directory
}

// SizeUnknown is that of an object which the store lists and cannot look at.
const SizeUnknown = -1

// ListMax bounds a listing. So many chunks of one partition are 16 TiB.
const ListMax = 1 << 20

const (
	// Marker is the first object of a directory at the top. Nothing is written where it is missing.
	Marker = "archive.json"
	// PointsDir lies beside it. A store that has neither is another one than was meant.
	PointsDir = "points"
)

// LostMarker is the error of an archive that is there without a marker that can be read.
func LostMarker(archive, how string) error {
	return Errorf(NoMarker, "the marker %s/%s %s; `holdfast archive init` on the archive's owner puts it back, and so does "+
		"`holdfast archive claim` on a cluster that replaces the owner", archive, Marker, how)
}

// Cause says what is wrong with a store. The words are in reports and metrics.
type Cause string

// The causes.
const (
	NoSettings  Cause = "no-settings" // they are missing, or cannot be used
	NoStore     Cause = "no-store"    // the directory or the bucket does not exist, or lacks the archive
	NoMarker    Cause = "no-marker"   // the archive is there, and its marker is lost
	Denied      Cause = "denied"      // wrong keys, or too few rights
	Unreachable Cause = "unreachable"
	Hangs       Cause = "hangs"
	Throttled   Cause = "throttled"
	Full        Cause = "full"
	Missing     Cause = "missing" // one object
	Corrupt     Cause = "corrupt" // an object has other bytes than were stored
	Failing     Cause = "failing" // one object cannot be read, again and again, while others can
	Failed      Cause = "failed"  // anything else
)

// IsDamage reports whether the cause is one object, and not the store.
func (c Cause) IsDamage() bool { return c == Missing || c == Corrupt || c == Failing }

// Error is a failure with one of these causes.
type Error = caused.Error[Cause]

// Errorf makes one.
func Errorf(cause Cause, format string, args ...any) *Error {
	return caused.Errorf(cause, format, args...)
}

// ErrorOf gives any error a cause. It is nil for nil.
func ErrorOf(err error) *Error { return caused.Of(err, Failed) }

// CauseOf is empty for nil.
func CauseOf(err error) Cause {
	if err == nil {
		return ""
	}
	return ErrorOf(err).Cause
}
