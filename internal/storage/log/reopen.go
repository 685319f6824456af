package log

import (
	"errors"
	"fmt"
	"io"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// truncateFile durably truncates the .log file of the segment s to `size` bytes, and opens the file for writing.
func (l *Log) truncateFile(allowed permit.Permit, s *Segment, size int64) error {
	if err := s.reopenForWriting(); err != nil {
		return err
	}
	f := s.writer()
	if err := allowed.TruncateFile(f, size); err != nil {
		return fmt.Errorf("cut segment %s: %w", s.name, err)
	}
	if err := s.SyncData(); err != nil {
		return err
	}
	rest := make([]byte, size%logfile.BlockSize)
	err := l.verifyEnd(s, size-int64(len(rest)))
	if err == nil {
		err = s.readFull(rest, size-int64(len(rest)))
	}
	s.position.size, s.position.allocated, s.position.reserved = size, size, false
	// corruption is repaired when a reader hits it, and the block gets no checksum until then
	_, corrupt := errors.AsType[*CorruptionError](err)
	if err != nil && !corrupt {
		return err
	}
	if corrupt || !s.position.sums.cut(size, rest) {
		l.forgetSums(s, size)
	}
	return l.recountTimestamp(s)
}

// verifyEnd verifies the checksums of all batches from a file position to the end of the segment, including the
// batch that spans the position.
func (l *Log) verifyEnd(s *Segment, position int64) error {
	l.mu.Lock()
	size, skip, index := s.size, s.skip, s.index
	l.mu.Unlock()
	from, err := index.floorPosition(s, max(position-1, 0))
	if from = max(from, skip); err != nil || from >= size {
		return err
	}
	return l.proveBatches(s, from, size)
}

// recountTimestamp recomputes the largest timestamp of a truncated segment from the last time index entry and the
// batches after that entry.
func (l *Log) recountTimestamp(s *Segment) error {
	l.mu.Lock()
	known := s.segmentState
	l.mu.Unlock()
	highest, last := kafka.NoTimestamp, kafka.NoOffset
	if times := &known.index.times; times.len() > 0 {
		highest, last = times.newest().Timestamp, known.origin.Add(int64(times.newest().Last))
	}
	from, err := known.index.floorOffset(s, last)
	if err != nil {
		return err
	}
	w := logfile.NewWalk(s, s.name, from, known.size)
	defer w.Close()
	for {
		h, err := w.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if _, corrupt := errors.AsType[*CorruptionError](err); corrupt { // skip corruption, which is repaired when a reader hits it
			if found, err := w.Resume(); err != nil || !found {
				return err
			}
			continue
		}
		if err != nil {
			return err
		}
		if h.MaxTimestamp > highest && !h.IsEmpty() {
			highest, last = h.MaxTimestamp, h.End()-1
		}
	}
	l.mu.Lock()
	s.maxTimestamp, s.maxLast = highest, last
	l.mu.Unlock()
	return nil
}

// reopenForWriting makes the file of the segment s writable. If readers are using the read-only descriptor of a
// sealed segment, that descriptor stays open for them.
func (s *Segment) reopenForWriting() error {
	s.handle.Lock()
	writable := s.handle.writable
	if writable {
		s.countLocked(uncounted) // a truncation may have made this segment the active segment again
	}
	s.handle.Unlock()
	if writable {
		return nil
	}
	f, err := s.fsys.OpenFile(s.name, vfs.Write)
	if err != nil {
		return fmt.Errorf("open segment: %w", err)
	}
	s.handle.Lock()
	old, busy := s.handle.file, s.handle.users > 0 || s.holders.Load() > 0
	if old != nil && busy {
		s.handle.superseded = append(s.handle.superseded, old)
		old = nil
	}
	s.handle.file, s.handle.writable = &lazyFile{File: f, of: s}, true
	s.countLocked(uncounted)
	s.handle.Unlock()
	if old != nil {
		return old.Close()
	}
	return nil
}

// rollAtTruncation closes the segment s at the truncation point, and starts a new active segment at the offset
// `end`. If `position` is 0, the new segment replaces s.
func (l *Log) rollAtTruncation(allowed permit.Permit, s *Segment, position int64, end kafka.Offset) error {
	if position == 0 {
		// Rename the old files first, because the new segment may have the same file name.
		if err := l.markDeleted(allowed, []*Segment{s}, l.now()); err != nil {
			return err
		}
	}
	next, err := l.openNew(end)
	if err != nil {
		return err
	}
	if err := next.SyncData(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(l.mu.segments)
	if position == 0 {
		l.exchangeLocked(n-1, n, next)
		return nil
	}
	s.noteTime()
	s.closed = true
	l.exchangeLocked(n, n, next)
	return nil
}
