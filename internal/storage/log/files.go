package log

import (
	"context"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
)

// Files bounds the open files of closed segments, for all logs of a directory. Otherwise a thousand
// partitions that reach segment.ms together, or one reader of their history, leave no file for a
// connection, and none for the checkpoint that would close them. A nil *Files bounds nothing.
type Files struct {
	most int64 // of each use
	open [fileUses]atomic.Int64
	// rolled hears of a log that has a segment to seal, and whether that is urgent.
	rolled func(l *Log, urgent bool)
}

// fileUse is what a segment has its file open for, as far as Files counts it.
type fileUse uint8

const (
	// uncounted: there is no file, or it is the one that every log has.
	uncounted fileUse = iota
	// unsynced: the segment has rolled. The file stays open until the checkpoint has synced it: only
	// through it is an error of writing sure to be reported.
	unsynced
	// spare: it is only read, and can be opened again.
	spare
	fileUses
)

// NewFiles allows most files of each use. rolled must not wait, nor call the log.
func NewFiles(most int, rolled func(l *Log, urgent bool)) *Files {
	return &Files{most: int64(most), rolled: rolled}
}

// mayRoll reports whether a roll that can be put off may happen now. Until then the segment grows
// beyond segment.bytes or segment.ms.
func (f *Files) mayRoll() bool { return f == nil || f.open[unsynced].Load() < f.most }

// MayRoll reports whether the bound on open files leaves room for a Roll that can be put off.
func (l *Log) MayRoll() bool { return l.files.mayRoll() }

// roomPause is the time between two looks of AwaitRoom.
const roomPause = 5 * time.Millisecond

// AwaitRoom waits until another segment may roll, but not beyond a time: checkpoints fail on a full disk.
func (f *Files) AwaitRoom(ctx context.Context, c clock.Clock, until time.Time) {
	for !f.mayRoll() && c.Now().Before(until) && clock.Wait(ctx, c, roomPause, nil) {
	}
}

// hasTooManySpare reports whether files that nobody reads at the moment are to be closed.
func (f *Files) hasTooManySpare() bool { return f != nil && f.open[spare].Load() > f.most }

// noteRolled counts the file of a segment that has just been closed.
func (f *Files) noteRolled(l *Log, s *Segment) {
	if f == nil {
		return
	}
	s.handle.Lock()
	s.countLocked(unsynced)
	s.handle.Unlock()
	f.rolled(l, 2*f.open[unsynced].Load() >= f.most)
}

// countLocked notes what the file is open for from now on. The handle is locked.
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

// endWriting leaves the file of a segment that was sealed to its readers.
func (s *Segment) endWriting() {
	s.handle.Lock()
	s.handle.writable = false
	if s.handle.file != nil {
		s.countLocked(spare)
	}
	s.handle.Unlock()
	s.closeIfRetired()
}
