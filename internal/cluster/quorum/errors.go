package quorum

import (
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// Errors that callers tell apart with errors.Is.
var (
	// ErrClosed: the quorum is shutting down. What was submitted and not answered
	// may or may not have happened.
	ErrClosed = errors.New("the metadata quorum is shutting down")
	// ErrOutcomeUnknown: the command may have reached the controller, and no answer
	// has come. The error that wraps it says why.
	ErrOutcomeUnknown = errors.New("the outcome is unknown")
	// ErrLeadershipLost: this controller stopped leading before the entry was
	// committed. It may still be committed.
	ErrLeadershipLost = fmt.Errorf("the controller lost its leadership; %w", ErrOutcomeUnknown)
	// ErrNoSpace: the disk is full and the reserve is used up. Nothing was done.
	ErrNoSpace = errors.New("no disk space left for metadata: the controller's disk is full")
	// ErrForeign: the metadata belongs to another directory or cluster.
	ErrForeign = errors.New("the metadata belongs to another directory or cluster")
	// ErrOlderCopy: others recall more of the directory than it has. It can come back
	// as another member, see Options.Replaces.
	ErrOlderCopy = errors.New("this directory is an older copy of itself: it was restored from a backup, or cloned, and the cluster continued without it")
)

// NotLeaderError refuses a command where another controller leads. Nothing was
// done.
type NotLeaderError struct {
	Leader kafka.BrokerID // NoBroker: not known at the moment
}

// Error names the leader.
func (e *NotLeaderError) Error() string {
	if e.Leader == kafka.NoBroker {
		return "this node does not lead the metadata quorum, and no leader is known"
	}
	return fmt.Sprintf("this node does not lead the metadata quorum; node %d does", e.Leader)
}

// Unwrap gives the protocol's code.
func (e *NotLeaderError) Unwrap() error { return kafka.ErrNotController }

// CorruptionError says that stored metadata is not what was written. The files
// stay as they are, and the quorum does not start.
type CorruptionError struct {
	File     string
	Position int64
	Cause    error
}

// Error says where and why.
func (e *CorruptionError) Error() string {
	if errors.Is(e.Cause, ErrOlderCopy) { // every byte is as it was written
		return fmt.Sprintf("metadata in %s: %v", e.File, e.Cause)
	}
	return fmt.Sprintf("metadata file %s is damaged at %d: %v", e.File, e.Position, e.Cause)
}

// Unwrap gives the cause.
func (e *CorruptionError) Unwrap() error { return e.Cause }

// VersionError reports a file that a newer version of the program has written.
type VersionError struct {
	File           string
	Version, Known int
}

// Error says in plain words what to do.
func (e *VersionError) Error() string {
	return fmt.Sprintf("metadata file %s has format version %d, and this program supports up to %d: it was written by a newer version of Holdfast, use that one",
		e.File, e.Version, e.Known)
}

var (
	errChecksum = errors.New("checksum mismatch")
	errMagic    = errors.New("not a file of this kind")
	errSize     = errors.New("wrong size")
	errValue    = errors.New("impossible value")
	errStalled  = errors.New("no disk space for an entry")
	errMissing  = errors.New("missing, although metadata was written here")
	errWiped    = errors.New("missing: this directory belongs to an existing cluster, but its metadata is gone. " +
		"Put " + StateDirectory + " and " + LogDirectory + " back as they were; a second cluster is never created over the first. " +
		"To start from scratch, use an empty directory")
)
