package objects

import (
	"context"

	"holdfast/internal/platform/caused"
	"holdfast/internal/storage/permit"
)

// Store holds immutable objects under names such as a/b/c. Implementations are safe for concurrent use.
type Store interface {
	// Put stores a new object. After an error the store may still be reading `content`, so the caller must not
	// modify it.
	Put(ctx context.Context, name string, content []byte) error
	// Get reads up to `most` bytes of an object, starting at the position `from`; `most` must be at least 1. Fewer
	// bytes are returned only at the end of the object.
	Get(ctx context.Context, name string, from int64, most int) ([]byte, error)
	// List returns the direct children of a directory in no particular order; "" is the top level. A directory that
	// does not exist is empty. More than ListMax entries are an error.
	List(ctx context.Context, dir string) ([]Entry, error)
	// Delete removes an object. It also succeeds if the object does not exist.
	Delete(ctx context.Context, allowed permit.Objects, name string) error
	// DeleteAll deletes any number of objects and returns how many are gone, even if it also returns an error. An
	// object that cannot be deleted causes an error but does not stop the other deletions. The call ends early if
	// the store fails or rejects a whole batch. If the permit does not cover every name, nothing is deleted.
	DeleteAll(ctx context.Context, allowed permit.Objects, names []string) (gone int, _ error)
}

// Entry is an object or a directory in the result of Store.List.
type Entry struct {
	Name  string // the name without its directory
	IsDir bool
	Size  int64 // the object's size or SizeUnknown; 0 for a directory
}

// SizeUnknown is the Entry.Size of an object that the store lists but cannot examine.
const SizeUnknown = -1

// ListMax is the maximum number of entries in a listing. That many backup chunks of one partition hold 16 TiB.
const ListMax = 1 << 20

const (
	// Marker is the name of the first object in an archive's top-level directory. No other object is written to an
	// archive whose marker is missing.
	Marker = "archive.json"
	// PointsDir is the directory of restore points, next to the Marker. A store that has neither is not the
	// intended store.
	PointsDir = "points"
)

// LostMarker returns the error for an archive that exists but whose marker object is missing or unreadable.
func LostMarker(archive, how string) error {
	return Errorf(NoMarker, "the marker %s/%s %s; `holdfast archive init` on the archive's owner puts it back, and so does "+
		"`holdfast archive claim` on a cluster that replaces the owner", archive, Marker, how)
}

// Cause classifies a failure of the object store. The values appear in reports and metrics.
type Cause string

// The causes of object store failures.
const (
	NoSettings  Cause = "no-settings" // the store's settings are missing or unusable
	NoStore     Cause = "no-store"    // the directory or bucket does not exist, or lacks the archive
	NoMarker    Cause = "no-marker"   // the archive exists, but its marker object is lost
	Denied      Cause = "denied"      // wrong credentials, or missing permissions
	Unreachable Cause = "unreachable"
	Hangs       Cause = "hangs"
	Throttled   Cause = "throttled"
	Full        Cause = "full"
	Missing     Cause = "missing" // a single object does not exist
	Corrupt     Cause = "corrupt" // an object's bytes differ from what was stored
	Failing     Cause = "failing" // one object repeatedly cannot be read, while others can
	Failed      Cause = "failed"  // any other failure
)

// IsDamage reports whether the cause concerns a single object rather than the whole store.
func (c Cause) IsDamage() bool { return c == Missing || c == Corrupt || c == Failing }

// Error is an object store failure together with its Cause.
type Error = caused.Error[Cause]

// Errorf returns an *Error with the given cause and a formatted message.
func Errorf(cause Cause, format string, args ...any) *Error {
	return caused.Errorf(cause, format, args...)
}

// ErrorOf converts any error to an *Error, with Failed as the default cause. It returns nil for nil.
func ErrorOf(err error) *Error { return caused.Of(err, Failed) }

// CauseOf returns the Cause of an error, or "" if the error is nil.
func CauseOf(err error) Cause {
	if err == nil {
		return ""
	}
	return ErrorOf(err).Cause
}
