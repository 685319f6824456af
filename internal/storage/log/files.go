package log

import (
	"context"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
)

// Files limits the open files of closed segments, across all logs of a data directory. Without a limit, a thousand
// partitions reaching segment.ms together, or one consumer reading their old data, could use up the descriptors
// needed for connections and for the checkpoint that closes the files. A nil *Files sets no limit.
type Files struct {
	limit int64 // the maximum number of open files for each fileUse
	open  [fileUses]atomic.Int64
	// rolled is called when a log has a rolled segment to seal. The argument `urgent` is true if half the limit is
	// in use.
	rolled func(l *Log, urgent bool)
}

// fileUse is the purpose for which a segment keeps its file open. Files counts each purpose separately.
type fileUse uint8

const (
	// uncounted means that the segment has no open file, or is the active segment.
	uncounted fileUse = iota
	// unsynced means that the segment has rolled but is not yet fsynced. The file stays open until the checkpoint,
	// because only this descriptor is certain to report a write error.
	unsynced
	// readOnly means that the file is open only for readers, and can be closed and reopened at any time.
	readOnly
	fileUses
)

// NewFiles returns a limiter that allows `most` open files for each purpose. The callback `rolled` must not block
// or call the log.
func NewFiles(most int, rolled func(l *Log, urgent bool)) *Files {
	return &Files{limit: int64(most), rolled: rolled}
}

// mayRoll reports whether an optional segment roll may happen now. While rolls are postponed, the active segment
// grows beyond segment.bytes or segment.ms.
func (f *Files) mayRoll() bool { return f == nil || f.open[unsynced].Load() < f.limit }

// MayRoll reports whether the limit on open files allows an optional Roll now.
func (l *Log) MayRoll() bool { return l.files.mayRoll() }

// roomPause is the polling interval of AwaitRoom.
const roomPause = 5 * time.Millisecond

// AwaitRoom waits until the limit on open files allows another segment roll, but not past the time `until`. The
// deadline is needed because checkpoints fail on a full disk.
func (f *Files) AwaitRoom(ctx context.Context, c clock.Clock, until time.Time) {
	for !f.mayRoll() && c.Now().Before(until) && clock.Wait(ctx, c, roomPause, nil) {
	}
}

// hasTooManyReadOnly reports whether too many read-only segment files are open, so that idle files should be
// closed.
func (f *Files) hasTooManyReadOnly() bool { return f != nil && f.open[readOnly].Load() > f.limit }

// noteRolled counts the open file of a segment that has just rolled, and requests a checkpoint for the log.
func (f *Files) noteRolled(l *Log, s *Segment) {
	if f == nil {
		return
	}
	s.handle.Lock()
	s.countLocked(unsynced)
	s.handle.Unlock()
	f.rolled(l, 2*f.open[unsynced].Load() >= f.limit)
}

// countLocked records the new purpose of the segment's open file in the shared counters. The caller must hold
// s.handle.
func (s *Segment) countLocked(use fileUse) {
	if s.files == nil {
		return
	}
	if was := s.handle.use; was != uncounted {
		s.files.open[was].Add(-1)
	}
	if s.handle.use = use; use != uncounted {
		s.files.open[use].Add(1)
	}
}

// endWriting marks the file of a newly sealed segment as read-only. The file stays open for readers.
func (s *Segment) endWriting() {
	s.handle.Lock()
	s.handle.writable = false
	if s.handle.file != nil {
		s.countLocked(readOnly)
	}
	s.handle.Unlock()
	s.closeIfRetired()
}
