package log

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// Where no sidecar has a checksum of the bytes, batches vouch for themselves: the checksum of each for its records, the chain of
// offsets and the leader epochs for the part of the header that the checksum leaves out.

// proof is a walk that verifies the batches which reach into [from, to) of a segment.
type proof struct {
	begin    int64        // where a batch begins, at or before from; of those before from only the headers count
	next     kafka.Offset // the offset at begin, or NoOffset
	from, to int64
	size     int64        // where the batches end
	end      kafka.Offset // and with which offset
}

// proveStretch verifies the batches that reach into [from, to), and trusts them. Rot in them is a *CorruptionError, each time;
// what lies behind them is left to whoever reads that.
func (l *Log) proveStretch(s *Segment, from, to int64) error {
	v, trusted := s.trust.begin(from), int64(0)
	defer func() { s.trust.finish(v, trusted, l.uptime()) }()
	index := l.indexOf(s)
	indexed, err := index.floorPosition(s, max(from-record.HeaderSize, 0)) // one before, for the chain
	if err != nil {
		return err
	}
	l.mu.Lock()
	p := proof{begin: max(s.skip, indexed), next: kafka.NoOffset, from: from, to: min(to, s.size), size: s.size, end: s.end}
	l.mu.Unlock()
	for _, w := range s.known() {
		if w.end() <= from && w.end() >= p.begin {
			p.begin, p.next = w.end(), w.To
		}
		if w.Position >= to && w.Position < p.size {
			p.size, p.end = w.Position, w.From
		}
	}
	if p.begin >= p.to { // deleted, or cut off
		return nil
	}
	sound, err := l.prove(s, p)
	if _, rot := errors.AsType[*CorruptionError](err); err != nil && (!rot || sound < p.to) {
		return err
	}
	s.trust.skip(v, p.begin)
	trusted = sound
	return nil
}

// proveBatches verifies every batch that begins in [from, to) of s; at from one does.
func (l *Log) proveBatches(s *Segment, from, to int64) error {
	l.mu.Lock()
	p := proof{begin: from, next: kafka.NoOffset, from: from, to: to, size: s.size, end: s.end}
	l.mu.Unlock()
	_, err := l.prove(s, p)
	return err
}

// prove returns the position before which all is right. A batch needs the next one for that, which begins where it ends.
func (l *Log) prove(s *Segment, p proof) (sound int64, err error) {
	l.mu.Lock()
	epochs := l.mu.epochs
	l.mu.Unlock()
	kept := proofBuffers.Get().(*[]byte)
	defer proofBuffers.Put(kept)
	file := &batchReader{file: scanReader{s: s}, from: p.from, to: p.to, buffer: kept}
	w := logfile.NewWalk(file, s.name, p.begin, p.size)
	defer w.Close()
	next, sound := p.next, p.begin
	for w.Position < p.to {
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
		var cause error
		if w.Position > p.from {
			batch := w.Held(at, h.Size())
			if batch == nil {
				if batch, err = file.batch(at, h.Size()); err != nil {
					return sound, err
				}
			}
			cause = verifyBatch(batch, &h, epochs)
		}
		if cause == nil && (h.BaseOffset < next || h.BaseOffset < s.base) {
			cause = fmt.Errorf("offset %d after %d: %w", h.BaseOffset, next, logfile.ErrOrder)
		}
		if cause != nil {
			return sound, &CorruptionError{File: s.name, Position: at, Offset: h.BaseOffset, Cause: cause}
		}
		next, sound = h.End(), at
	}
	behind := w.Position
	if err := l.proveChain(w, next, p.end); err != nil {
		return sound, err
	}
	return behind, nil
}

func verifyBatch(batch []byte, h *record.Header, epochs logfile.Epochs) error {
	if err := record.Verify(batch); err != nil {
		return err
	}
	if epoch, known := epochs.At(h.End() - 1); known && epoch != h.LeaderEpoch {
		return fmt.Errorf("leader epoch %d where the log has %d: %w", h.LeaderEpoch, epoch, logfile.ErrContent)
	}
	return nil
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

// proofBuffers each hold one batch, and batchAheadBytes more. A backup verifies every byte that it reads, and would leave as much garbage.
var proofBuffers = sync.Pool{New: func() any { return new([]byte) }}
