package log

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// ScrubPlace is how far a scrub of a log has come: whole segments below Segment,
// and so many blocks of that one. The zero value is the beginning.
type ScrubPlace struct {
	Segment kafka.Offset
	Block   int
}

// Before reports whether a scrub comes by p earlier than by q.
func (p ScrubPlace) Before(q ScrubPlace) bool {
	return p.Segment < q.Segment || p.Segment == q.Segment && p.Block < q.Block
}

// Scrub compares up to maxBytes of closed segments, at least a block of one, with
// their sidecars, and returns where to go on and how many bytes it has read; 0
// bytes without an error mean that there is nothing left. What it reads may come
// from the page cache. *CorruptionError: rot was found, here or when a segment was
// closed; it is not served. After any error the next segment is where to go on. A paced caller calls it.
func (l *Log) Scrub(from ScrubPlace, maxBytes int64) (next ScrubPlace, read int64, err error) {
	if rot := l.takeUnsaid(); rot != nil {
		return from, 0, rot
	}
	for read < maxBytes {
		s := l.beginScrub(&from)
		if s == nil {
			return from, read, nil
		}
		n, done, err := l.scrubSegment(s, from.Block, maxBytes-read)
		if done && err == nil { // a transaction index that is lost is rebuilt while the batches are sound
			err = l.transactions.check(s)
		}
		read += n
		from.Block += int((n + logfile.BlockSize - 1) / logfile.BlockSize)
		if done || err != nil {
			from = ScrubPlace{Segment: s.base + 1}
		}
		s.Release()
		if done || err != nil {
			if closeErr := l.endScrub(s); err == nil {
				err = closeErr
			}
		}
		if err != nil {
			l.takeDown(err)
			return from, read, err
		}
	}
	return from, read, nil
}

// takeUnsaid returns rot that was found while a segment was being sealed, once.
func (l *Log) takeUnsaid() *CorruptionError {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.mu.segments {
		if rot := s.unsaid; rot != nil {
			s.unsaid = nil
			return rot
		}
	}
	return nil
}

// beginScrub holds the first segment to look at, from place on; nil: none.
func (l *Log) beginScrub(from *ScrubPlace) *Segment {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.mu.segments {
		if !s.sealed || s.base < from.Segment {
			continue
		}
		if s.base != from.Segment || from.Block == 0 || s.sidecarLost {
			*from = ScrubPlace{Segment: s.base}
			s.sidecarLost = false // it may be readable again
		}
		s.Retain()
		return s
	}
	return nil
}

// scrubSegment compares blocks from block on.
func (l *Log) scrubSegment(s *Segment, block int, maxBytes int64) (read int64, done bool, err error) {
	l.mu.Lock()
	size := s.size
	l.mu.Unlock()
	for at := int64(block) * logfile.BlockSize; at < size; at += logfile.BlockSize {
		if read >= maxBytes {
			return read, false, nil
		}
		read += min(logfile.BlockSize, size-at)
		err := l.checkBlock(s, at, min(at+logfile.BlockSize, size))
		if s.gone.Load() {
			return read, true, nil
		}
		if err != nil {
			return read, true, err
		}
		if !l.comparable(s) {
			return read, true, nil
		}
	}
	return read, true, nil
}

// comparable reports whether there is a sidecar to compare s with. Where there is
// none that can be used, no later block can be compared either.
func (l *Log) comparable(s *Segment) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return s.sealed && !s.sidecarLost
}

// endScrub gives back what the scrub has opened: most segments are read by
// nobody else.
// It has the turn, because a cut may make the segment the one that is written.
func (l *Log) endScrub(s *Segment) error {
	l.takeTurn()
	defer l.endTurn()
	l.mu.Lock()
	sealed := s.sealed
	l.mu.Unlock()
	if !sealed {
		return nil
	}
	s.used.Store(false)
	return s.idle()
}
