package logfile

import (
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// These errors say why a directory cannot be opened as a log.
var (
	// ErrUnfinished means that the directory holds no log, or that a crash interrupted the creation of the still
	// empty log. log.Create completes the creation.
	ErrUnfinished = errors.New("not created yet")
	// ErrForeign means that the directory holds a different log than the one requested.
	ErrForeign = errors.New("directory belongs to another log")
	// ErrNewerFormat means that a newer version of Holdfast wrote the directory.
	ErrNewerFormat = errors.New("written by a newer version of Holdfast, which this one cannot read; use the newer version")
)

// These errors are the kinds of corruption. A *CorruptionError wraps one of them, or an error from package record.
var (
	ErrChecksum  = errors.New("checksum mismatch")
	ErrTruncated = errors.New("wrong size")
	ErrContent   = errors.New("impossible value")
	ErrMissing   = errors.New("missing")
	ErrOrder     = errors.New("out of order")
)

// CorruptionError reports that stored bytes differ from what was written. A caller that gets this error must not
// change the bytes, because they may be all that is left of an acknowledged write.
type CorruptionError struct {
	File     string // the path of the file
	Position int64  // the byte position in the file
	// the corruption may start up to this many bytes before Position, which was reached by following batch lengths
	Walked int64
	Offset kafka.Offset // the offset of the affected batch, or NoOffset
	Cause  error
}

func (e *CorruptionError) Error() string {
	if e.Offset == kafka.NoOffset {
		return fmt.Sprintf("read %s at %d: %v", e.File, e.Position, e.Cause)
	}
	return fmt.Sprintf("read %s at %d, offset %d: %v", e.File, e.Position, e.Offset, e.Cause)
}

// Unwrap returns the cause of the corruption.
func (e *CorruptionError) Unwrap() error { return e.Cause }

// Corrupt returns a *CorruptionError for a file position that belongs to no particular batch.
func Corrupt(file string, position int64, cause error, format string, args ...any) *CorruptionError {
	return &CorruptionError{File: file, Position: position, Offset: kafka.NoOffset,
		Cause: fmt.Errorf(format+": %w", append(args, cause)...)}
}

// InFile sets the file name in err if err is a *CorruptionError without one, and returns err.
func InFile(name string, err error) error {
	if c, ok := errors.AsType[*CorruptionError](err); ok && c.File == "" {
		c.File = name
	}
	return err
}
