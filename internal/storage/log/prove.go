package log

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// A segment that was open when the log was closed, or when its machine died, has
// no sidecar yet, and recovery reads only what lies behind the recovery point. The
// bytes before it, [0, inherited), nobody has looked at since another process
// wrote them. Their batches vouch for themselves when they are read for the first
// time: the checksum of each for its records, the chain of offsets and the leader
// epochs for the part of the header that the checksum leaves out. proven notes of
// which blocks the batches that begin there were looked at.

// inherit begins with the first size bytes of s as unproven.
func (s *segmentState) inherit(size int64) {
	s.inherited = size
	s.proven = make([]uint64, (size+logfile.BlockSize-1)/logfile.BlockSize/64+1)
}

// disinherit says that every byte of s is known to be right.
func (s *segmentState) disinherit() { s.inherited, s.proven = 0, nil }

// unprovenLocked finds the blocks of [from, to) that were not proven: the first,
// and the one after the last.
func (s *segmentState) unprovenLocked(from, to int64) (first, after int64) {
	to = min(to, s.inherited)
	if from >= to {
		return 0, 0
	}
	first, after = from/logfile.BlockSize, (to+logfile.BlockSize-1)/logfile.BlockSize
	for first < after && s.proven[first/64]&(1<<(first%64)) != 0 {
		first++
	}
	for after > first && s.proven[(after-1)/64]&(1<<((after-1)%64)) != 0 {
		after--
	}
	return first, after
}

// proveRead verifies the batches around [begin, stop), which is about to be read, where nobody
// has since the log was opened. Rot in them is a *CorruptionError, each time; what
// lies behind them is left to whoever reads that.
func (l *Log) proveRead(s *Segment, begin, stop int64) error {
	l.mu.Lock()
	first, after := s.unprovenLocked(begin, stop)
	from, to := int64(0), min(after*logfile.BlockSize, s.size)
	if first < after {
		from = max(logfile.FloorPosition(s.index, max(first*logfile.BlockSize-1, 0)), s.skip) // one before, for the chain
	}
	cuts := l.mu.cuts
	l.mu.Unlock()
	if first == after {
		return nil
	}
	sound, err := l.proveBatches(s, from, to)
	if _, rot := errors.AsType[*CorruptionError](err); rot && sound >= stop {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.cuts != cuts {
		return err // what was looked at may be other bytes now: it is proven next time
	}
	for i := first; err == nil && i < after && s.proven != nil; i++ {
		s.proven[i/64] |= 1 << (i % 64)
	}
	return err
}

// proveBatches verifies every batch that begins in [from, to) of s; at from one
// does. Where something is wrong, what lies before the position that it returns is
// right: of a batch that needs the next one, which begins where it ends.
func (l *Log) proveBatches(s *Segment, from, to int64) (int64, error) {
	l.mu.Lock()
	size, end, epochs := s.size, s.end, l.mu.epochs
	l.mu.Unlock()
	w := logfile.NewWalk(s, s.name, from, size)
	defer w.Close()
	next, sound := kafka.NoOffset, from
	kept := proofBuffers.Get().(*[]byte)
	defer proofBuffers.Put(kept)
	for w.Position < to {
		at := w.Position
		h, err := w.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return sound, err
		}
		if h.BaseOffset == next {
			sound = at
		}
		*kept = slices.Grow((*kept)[:0], h.Size())
		batch := (*kept)[:h.Size()]
		if err := s.readFull(batch, at); err != nil {
			return sound, err
		}
		cause := record.Verify(batch)
		if epoch, known := epochs.At(h.End() - 1); cause == nil && known && epoch != h.LeaderEpoch {
			cause = fmt.Errorf("leader epoch %d where the log has %d: %w", h.LeaderEpoch, epoch, logfile.ErrContent)
		}
		if cause == nil && (h.BaseOffset < next || h.BaseOffset < s.base) {
			cause = fmt.Errorf("offset %d after %d: %w", h.BaseOffset, next, logfile.ErrOrder)
		}
		if cause != nil {
			return sound, &CorruptionError{File: s.name, Position: at, Offset: h.BaseOffset, Cause: cause}
		}
		next, sound = h.End(), at
	}
	return sound, l.proveChain(w, next, end)
}

// proveChain checks that what follows a walk follows it: the next batch, or the
// end of the segment.
func (l *Log) proveChain(w *logfile.Walk, next, end kafka.Offset) error {
	at := w.Position
	follows := end
	if h, err := w.Next(); err == nil {
		follows = h.BaseOffset
	} else if !errors.Is(err, io.EOF) {
		return err
	}
	if follows >= next {
		return nil
	}
	return &CorruptionError{File: w.Name, Position: at, Offset: next,
		Cause: fmt.Errorf("offset %d after %d: %w", follows, next, logfile.ErrOrder)}
}

// proveOffsets checks that the batches of a range leave no gap, also towards what follows them. No checksum covers a base
// offset, and proveBatches does not see that the first one has become smaller.
func (l *Log) proveOffsets(rng Range) error {
	s := rng.Source
	l.mu.Lock()
	size, end := s.size, s.end
	l.mu.Unlock()
	w := logfile.NewWalk(s, s.name, rng.Position, size)
	defer w.Close()
	for next := rng.Base; w.Position <= rng.Position+rng.Length; {
		at := w.Position
		h, err := w.Next()
		isLast := errors.Is(err, io.EOF)
		switch {
		case isLast && next == end:
			return nil
		case err != nil && !isLast:
			return err
		case isLast || h.BaseOffset != next:
			return &CorruptionError{File: s.name, Position: at, Walked: at - rng.Position, Offset: next,
				Cause: fmt.Errorf("no batch begins at offset %d: %w", next, logfile.ErrOrder)}
		}
		next = h.End()
	}
	return nil
}

// proofBuffers each hold one batch. A backup verifies every byte that it reads, and would leave as much garbage.
var proofBuffers = sync.Pool{New: func() any { return new([]byte) }}
