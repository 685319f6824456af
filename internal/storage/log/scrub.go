package log

import (
	"math"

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
// from the page cache, and does not stay there unless it was before. *CorruptionError: rot was found, here or when a segment was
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

// Recheck is Scrub for the one segment at a place, which may be open. It is through when next is in another one.
func (l *Log) Recheck(from ScrubPlace, maxBytes int64) (next ScrubPlace, read int64, err error) {
	behind := ScrubPlace{Segment: from.Segment + 1}
	l.mu.Lock()
	s := floorSegment(l.mu.segments, from.Segment)
	isThere, isSealed, size := s.base == from.Segment, s.sealed, s.size
	s.Retain()
	l.mu.Unlock()
	defer s.Release()
	at := int64(from.Block) * logfile.BlockSize
	switch {
	case !isThere || at >= size:
		return behind, 0, nil
	case isSealed:
		return l.Scrub(from, min(maxBytes, size-at))
	}
	blocks := max(maxBytes/logfile.BlockSize, 1)
	read = min(blocks*logfile.BlockSize, size-at)
	if err := l.proveStretch(s, at, at+read); err != nil && !s.gone.Load() {
		l.takeDown(err)
		return behind, read, err
	}
	return ScrubPlace{Segment: from.Segment, Block: from.Block + int(blocks)}, read, nil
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
		if s.base != from.Segment || from.Block == 0 {
			*from = ScrubPlace{Segment: s.base}
			s.sidecarLost = false // it may be readable again
		}
		s.Retain()
		return s
	}
	return nil
}

// Sealed returns how many bytes a scrub has before it at a place, and the earliest time at which a segment among them was last
// appended to. That is the largest of all times where there is none.
func (l *Log) Sealed(from ScrubPlace) (bytes int64, oldest kafka.Timestamp) {
	l.mu.Lock()
	defer l.mu.Unlock()
	oldest = math.MaxInt64
	for _, s := range l.mu.segments {
		if !s.sealed || s.base < from.Segment || s.size == 0 {
			continue
		}
		bytes, oldest = bytes+s.size, min(oldest, s.lastAppend)
		if s.base == from.Segment {
			bytes -= min(int64(from.Block)*logfile.BlockSize, s.size)
		}
	}
	return bytes, oldest
}

// scrubSegment compares blocks from block on. Without a sidecar the batches verify themselves.
func (l *Log) scrubSegment(s *Segment, block int, maxBytes int64) (read int64, done bool, err error) {
	if block == 0 {
		l.noteResident(s)
	}
	from := int64(block) * logfile.BlockSize
	defer func() { l.dropScrubbed(s, from, from+read, done) }()
	for {
		l.mu.Lock()
		size, sealed, lost := s.size, s.sealed, s.sidecarLost
		l.mu.Unlock()
		at := from + read
		if done = at >= size || !sealed; done || read >= maxBytes {
			return read, done, nil
		}
		n, check := int64(logfile.BlockSize), l.checkBlock
		if lost { // in one walk: a batch may span many blocks
			n, check = max(n, (maxBytes-read)/n*n), l.proveStretch
		}
		n = min(n, size-at)
		read += n
		err := check(s, at, at+n)
		if s.gone.Load() {
			return read, true, nil
		}
		if err != nil {
			return read, true, err
		}
	}
}

// noteResident looks whether all of s is in the page cache, or else its part of the log's tail. Later the scrub's own read-ahead
// would make it seem so.
func (l *Log) noteResident(s *Segment) {
	f, err := s.open()
	if err != nil { // the read says why
		return
	}
	defer s.done()
	l.mu.Lock()
	size, tail := s.size, s.size
	if floorSegment(l.mu.segments, s.base) == s {
		tail = l.historyLocked(s)
	}
	l.mu.Unlock()
	resident := int64(0)
	if f.Resident(0, size) {
		resident = size
	} else if f.Resident(tail, size-tail) {
		resident = size - tail
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s.wasResident = resident
}

// dropUnit is the largest allocation unit of the page cache. The kernel drops only whole units.
const dropUnit = 2 << 20

// dropScrubbed takes [from, to) out of the page cache, where it would push out what readers want, unless it was there before.
func (l *Log) dropScrubbed(s *Segment, from, to int64, done bool) {
	from, to = from-from%dropUnit, to-to%dropUnit
	if done {
		to = math.MaxInt64
	}
	l.mu.Lock()
	to, sealed := min(to, s.size-s.wasResident), s.sealed
	l.mu.Unlock()
	if sealed && from < to {
		s.drop(from, to-from)
	}
}

func (s *Segment) drop(off, n int64) {
	defer s.revokePages(off, off+n)
	if f, err := s.open(); err == nil {
		f.DropCache(off, n)
		s.done()
	}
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
