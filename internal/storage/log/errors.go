package log

import (
	"errors"
	"io/fs"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// Errors that callers tell apart with errors.Is.
var (
	// ErrOffsetOutOfRange: the offset is below Start or above End.
	ErrOffsetOutOfRange = errors.New("offset out of range")
	// ErrTooLarge: the batches of one append are larger than a segment may be.
	ErrTooLarge = errors.New("larger than segment.bytes")
	// ErrNoSpace: the file system is full; nothing was appended and the log goes on.
	ErrNoSpace = vfs.ErrNoSpace
	// ErrOffline: a write or sync failed earlier. The log takes no writes any
	// more in this process; reads go on. The error wraps the first failure.
	ErrOffline = errors.New("log is offline")
	// ErrDirectoryGone: the directory of an open log is missing.
	ErrDirectoryGone = errors.New("the directory was deleted or moved")
	// ErrExists: Create found a log.
	ErrExists = errors.New("log exists")
	// ErrUnfinished, ErrForeign, ErrNewerFormat: why a directory cannot be taken for a log.
	ErrUnfinished  = logfile.ErrUnfinished
	ErrForeign     = logfile.ErrForeign
	ErrNewerFormat = logfile.ErrNewerFormat
	// ErrNotYet: a segment cannot be made anew before the replica has caught up.
	ErrNotYet = errors.New("the replica has to catch up first")
	// ErrClosed: Close was called.
	ErrClosed = permit.ErrClosed
)

// What package logfile defines, and callers of this one meet.
type (
	// CorruptionError says that stored bytes are not what was written.
	CorruptionError = logfile.CorruptionError
	// Identity says whose log a directory holds.
	Identity = logfile.Identity
	// Lost are offsets whose records a log lacks.
	Lost = logfile.Lost
	// Losses are such offsets, ascending.
	Losses = logfile.Losses
	// GivenUp are offsets whose records an operator has decided to go on without.
	GivenUp = logfile.AcceptedLoss
)

// MayRetry reports whether an append that failed with err has changed nothing, so that a later one may succeed. A
// lack of permission does not pass by itself, so retrying would hide it.
func (l *Log) MayRetry(err error) bool {
	return harmless(err) && !errors.Is(err, fs.ErrPermission) && l.Err() == nil
}

// harmless reports whether an operation that failed with err can be tried again:
// the file system was full, or a file could not be opened (no descriptor left, for
// one), which changes nothing. After a failed write, sync or rename nobody knows
// what is on the disk.
func harmless(err error) bool {
	if errors.Is(err, ErrNoSpace) {
		return true
	}
	path, ok := errors.AsType[*fs.PathError](err)
	return ok && path.Op == "open"
}
