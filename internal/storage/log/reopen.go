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

// cutFile cuts the .log file of s to size bytes, durably, and opens it for
// writing.
func (l *Log) cutFile(allowed permit.Permit, s *Segment, size int64) error {
	if err := s.reopenForWriting(); err != nil {
		return err
	}
	f := s.writer()
	if err := allowed.Cut(f, size); err != nil {
		return fmt.Errorf("cut segment %s: %w", s.name, err)
	}
	if err := s.SyncData(); err != nil {
		return err
	}
	rest := make([]byte, size%logfile.BlockSize)
	err := l.proveEnd(s, size-int64(len(rest)))
	if err == nil {
		err = s.readFull(rest, size-int64(len(rest)))
	}
	s.position.size, s.position.allocated, s.position.reserved = size, size, false
	_, rot := errors.AsType[*CorruptionError](err) // it is mended when somebody reads it, and gets no checksum until then
	if err != nil && !rot {
		return err
	}
	if rot || !s.position.sums.cut(size, rest) {
		l.forgetSums(s, size)
	}
	return l.recountTimestamp(s)
}

// proveEnd verifies the batches from a position on, and the one that reaches over it.
func (l *Log) proveEnd(s *Segment, position int64) error {
	l.mu.Lock()
	size, skip, index := s.size, s.skip, s.index
	l.mu.Unlock()
	from, err := index.floorPosition(s, max(position-1, 0))
	if from = max(from, skip); err != nil || from >= size {
		return err
	}
	return l.proveBatches(s, from, size)
}

// recountTimestamp finds the largest timestamp of a segment that was cut: that
// of the last time index entry, or of a later batch.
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
		if _, rot := errors.AsType[*CorruptionError](err); rot { // it is mended when somebody reads it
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

// reopenForWriting makes the file of s writable. The read-only file that readers
// of a sealed segment share stays open for them.
func (s *Segment) reopenForWriting() error {
	s.handle.Lock()
	writable := s.handle.writable
	if writable {
		s.countLocked(uncounted) // a cut may have made it the one that is written again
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

// goOnBehind ends s at the cut and goes on in a new file.
func (l *Log) goOnBehind(allowed permit.Permit, s *Segment, position int64, end kafka.Offset) error {
	if position == 0 {
		// The new file may have the name of the old one.
		if err := l.buryAll(allowed, []*Segment{s}, l.now()); err != nil {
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
