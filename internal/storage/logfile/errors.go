package logfile

import (
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// Why a directory cannot be taken for a log.
var (
	// ErrUnfinished: the directory holds no log, or one whose creation a crash
	// interrupted before it held anything. log.Create finishes it.
	ErrUnfinished = errors.New("not created yet")
	// ErrForeign: the directory holds another log than the one asked for.
	ErrForeign = errors.New("directory belongs to another log")
	// ErrNewerFormat: a newer version of the program wrote the directory.
	ErrNewerFormat = errors.New("written by a newer version of Holdfast, which this one cannot read; use the newer version")
)

// What can be wrong with stored bytes. A *CorruptionError wraps one of these or
// one of package record's.
var (
	ErrChecksum  = errors.New("checksum mismatch")
	ErrTruncated = errors.New("wrong size")
	ErrContent   = errors.New("impossible value")
	ErrMissing   = errors.New("missing")
	ErrOrder     = errors.New("out of order")
)

// CorruptionError says that stored bytes are not what was written. Whoever gets
// one leaves the bytes alone: they may be all that is left of an acknowledged
// write.
type CorruptionError struct {
	File     string       // the file's name with its directory
	Position int64        // in bytes
	Walked   int64        // the wrong bytes may lie up to so many before Position: their lengths led there
	Offset   kafka.Offset // of the batch concerned, NoOffset where there is none
	Cause    error
}

func (e *CorruptionError) Error() string {
	if e.Offset == kafka.NoOffset {
		return fmt.Sprintf("read %s at %d: %v", e.File, e.Position, e.Cause)
	}
	return fmt.Sprintf("read %s at %d, offset %d: %v", e.File, e.Position, e.Offset, e.Cause)
}

// Unwrap gives the cause.
func (e *CorruptionError) Unwrap() error { return e.Cause }

// Corrupt makes the error for a place that concerns no batch.
func Corrupt(file string, position int64, cause error, format string, args ...any) *CorruptionError {
	return &CorruptionError{File: file, Position: position, Offset: kafka.NoOffset,
		Cause: fmt.Errorf(format+": %w", append(args, cause)...)}
}

// InFile names the file in a *CorruptionError that lacks it.
func InFile(name string, err error) error {
	if c, ok := errors.AsType[*CorruptionError](err); ok && c.File == "" {
		c.File = name
	}
	return err
}
