package log

import (
	"errors"
	"fmt"
	"io"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// Range is a run of whole batches in one segment. Source is retained for the
// caller, who releases it when the bytes are sent; it is nil when there is
// nothing to read.
type Range struct {
	Source           *Segment
	Position, Length int64
	// Base is the first offset of the first batch, which may be below the offset
	// asked for; End is the offset after the last batch.
	Base, End kafka.Offset
	// Cold: the bytes were probably not in memory, and Waited is how long it took to read and verify them.
	Cold   bool
	Waited time.Duration
	// Deferred is set if the range is not verified yet. Only ReadDeferred sets it.
	Deferred *Deferred
	// Hollow: it is one batch, without a record that was asked for. Only PassEmpty says so.
	Hollow        bool
	sparse        bool // a batch may have offsets without a record
	transactional bool // a batch may belong to a transaction
}

// AppendAndRelease appends the bytes of the range to dst, and releases its Source, which must be set.
func (r *Range) AppendAndRelease(dst []byte) ([]byte, error) {
	defer r.Source.Release()
	at := len(dst)
	dst = append(dst, make([]byte, r.Length)...)
	n, err := r.Source.ReadAt(dst[at:], r.Position)
	if n < int(r.Length) {
		return dst[:at], err
	}
	return dst, nil
}

// Release releases the range's Source, if it has one.
func (r *Range) Release() {
	if r.Source != nil {
		r.Source.Release()
	}
}

// readRequest holds the arguments of Read or ReadDeferred.
type readRequest struct {
	from, upTo       kafka.Offset
	maxBytes         int64
	minOne, mayDefer bool
}

// reading is one Read: what it saw of the log when it began.
type reading struct {
	l *Log
	s *Segment
	readRequest
	// The batches that may be read end at or below bound.
	bound         kafka.Offset
	size, skip    int64        // of the segment
	end           kafka.Offset // of the segment
	index         indexes
	cuts          int             // of the log, when it began
	lastAppend    kafka.Timestamp // of the segment
	sparse        bool
	transactional bool
	// walked is where the headers begin that decided what is read. Rot in one of
	// them could skip records without touching those that are returned.
	walked int64
	// ended is where the header begins, behind what is returned, that says where that ends.
	ended int64
	// history is where the tail of the log begins in the segment; see cold_reads.go.
	history  int64
	sweeping bool // this read begins before the tail
	sweep    coldReader
	// prefetches is true if cold bytes are loaded in small pieces, because producers share the disk.
	prefetches bool
}

// Read returns the whole batches of one segment in [the batch that holds from,
// upTo), at most maxBytes of them. With minOne the first batch is returned even
// where it alone is larger. A batch that reaches beyond upTo is left out. Where
// nothing is to be read (from is at upTo or above, or the first batch is too
// large) the range is empty and Base and End are from.
//
// from below Start or above End is ErrOffsetOutOfRange. *CorruptionError: stored
// bytes are wrong; they are not returned.
func (l *Log) Read(from, upTo kafka.Offset, maxBytes int, minOne bool) (Range, error) {
	return l.read(readRequest{from: from, upTo: upTo, maxBytes: int64(maxBytes), minOne: minOne})
}

func (l *Log) read(q readRequest) (Range, error) {
	q.maxBytes = max(q.maxBytes, 0)
	for looks := 0; ; {
		rng, again, err := l.tryRead(q)
		if !again && err == nil && rng.Source == nil && q.minOne {
			err = l.proveNext(q.from, q.upTo)
		}
		switch {
		case again:
			continue
		case err == nil:
			return rng, nil
		case looks < looksMax && l.takeDown(err):
			looks++ // what is wrong is known now, and what is around it can be read
			continue
		}
		if sound := soundBefore(rng, err); sound > 0 {
			less, again, _ := l.tryRead(readRequest{from: q.from, upTo: q.upTo, maxBytes: sound})
			if again {
				continue
			}
			if less.Source != nil {
				return less, nil
			}
		}
		return Range{Base: q.from, End: q.from}, err
	}
}

// tryRead is one attempt of Read. again says that the log was cut underneath it,
// so that what it found to be wrong means nothing; cuts are rare, so that Read
// ends. With an error the range is what would have been returned.
func (l *Log) tryRead(q readRequest) (rng Range, again bool, err error) {
	r, err := l.beginRead(q)
	if err != nil || r.s == nil {
		return Range{Base: q.from, End: q.from}, false, err
	}
	isDeferred := false
	if err = r.avoidWounds(); err == nil {
		rng, isDeferred, err = r.read()
	}
	if err == nil && !isDeferred {
		err = r.check(&rng, r.walked, r.checkedEnd(rng))
	}
	if err != nil || rng.Length == 0 {
		again = err != nil && r.outlived()
		err = outdated(r.s, err)
		r.s.Release()
		if err == nil {
			rng = Range{Base: q.from, End: q.from}
		}
		return rng, again, err
	}
	r.rememberColdReader(rng.End)
	if isDeferred {
		rng.Deferred = &Deferred{read: r, rng: rng, verified: rng.Position}
	} else {
		r.rememberEnd(rng)
	}
	rng.Source, rng.sparse, rng.transactional = r.s, r.sparse, r.transactional
	return rng, false, nil
}

// checkedEnd returns the position up to which bytes must be verified for a range. That includes the header which said
// where the range ends, or that it is empty.
func (r *reading) checkedEnd(rng Range) int64 {
	return max(rng.Position+max(rng.Length, 1), r.walked+1, r.ended+1)
}

// check loads a range, verifies the bytes [from, to) around it, and sets rng.Waited.
func (r *reading) check(rng *Range, from, to int64) error {
	if !rng.Cold {
		return r.l.checkRead(r.s, from, to)
	}
	began := r.l.clock.Now()
	if r.prefetches {
		r.s.prefetch(rng.Position, rng.Length)
	}
	err := r.l.checkRead(r.s, from, to) // it may wait for the next batch
	rng.Waited = r.l.clock.Since(began)
	return err
}

// soundBefore is how many bytes of rng may be right although err found rot: those
// before it, or, where it lies behind them, all but the last batch, whose offset only
// the next one could vouch for. They are read anew, and checked as any others. So a
// bit that turned costs its batch or block, and not the whole segment.
func soundBefore(rng Range, err error) int64 {
	rot, ok := errors.AsType[*CorruptionError](err)
	if !ok {
		return 0
	}
	return min(rot.Position-rng.Position, rng.Length-1)
}

// outlived reports whether the log was cut since the read began.
func (r *reading) outlived() bool { return r.l.cutSince(r.cuts) }

// cutSince reports whether the log was cut since it had been cut so often.
func (l *Log) cutSince(cuts int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.cuts != cuts
}

// beginRead picks the segment and retains it, in the same moment in which it
// looks at the log's end: a cut that comes later sees the holder.
func (l *Log) beginRead(q readRequest) (reading, error) {
	from := q.from
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.closed {
		return reading{}, fmt.Errorf("read log %s: %w", l.dir, ErrClosed)
	}
	if from < l.mu.start || from > l.mu.end {
		return reading{}, fmt.Errorf("read log %s at %d, which holds [%d, %d): %w", l.dir, from, l.mu.start, l.mu.end, ErrOffsetOutOfRange)
	}
	bound := min(q.upTo, l.mu.end)
	if from >= bound {
		return reading{}, nil
	}
	s := floorSegment(l.mu.segments, from)
	s.Retain()
	return reading{l: l, s: s, readRequest: q, bound: bound, size: s.size, skip: s.skip, end: s.end, index: s.index,
		cuts: l.mu.cuts, lastAppend: s.lastAppend, sparse: s.sparse, transactional: s.transactions != nil, history: l.historyLocked(s)}, nil
}

// floorSegment is the segment that holds offset, which is not below the first.
func floorSegment(segments []*Segment, offset kafka.Offset) *Segment {
	lo, hi := 0, len(segments)
	for hi-lo > 1 {
		mid := (lo + hi) / 2
		if segments[mid].base <= offset {
			lo = mid
		} else {
			hi = mid
		}
	}
	return segments[lo]
}

// read locates the range, and decides whether its verification is left to the sender.
func (r *reading) read() (rng Range, isDeferred bool, err error) {
	start, base, err := r.first()
	if err != nil {
		return Range{Base: r.from, End: r.from}, false, err
	}
	r.enter(start, r.maxBytes)
	var headers io.ReaderAt = r.s
	var peek *peekReader
	if r.mayDefer && r.mayPeek() {
		peek = &peekReader{s: r.s}
		headers = peek
	}
	rng, err = r.rangeFrom(headers, start, base)
	isDeferred = err == nil && r.shouldDefer(rng)
	if !isDeferred && peek != nil && peek.hasBypassed {
		rng, err = r.rangeFrom(r.s, start, base)
	}
	rng.Cold = rng.Length > 0 && rng.Position < r.sweep.coldTo
	r.prefetches = rng.Cold && r.sharesDisk(r.l.clock.Now())
	return rng, isDeferred, err
}

// rangeFrom returns the requested range, given the position and the base offset of its first batch. It reads the headers at
// the range's end through `headers`.
func (r *reading) rangeFrom(headers io.ReaderAt, start int64, base kafka.Offset) (Range, error) {
	stop, end, known := r.last()
	if known && stop-start <= r.maxBytes {
		return Range{Position: start, Length: stop - start, Base: base, End: end}, nil
	}
	return r.cut(headers, start, base, stop)
}

// rememberEnd notes where the read ended, unless the log was cut since it began:
// the place would be one of bytes that are gone. The range was checked: rot in a
// header could send the next reader past records that are right.
func (r *reading) rememberEnd(rng Range) {
	p := place{offset: rng.End, base: r.s.base, position: rng.Position + rng.Length}
	r.l.mu.Lock()
	if r.l.mu.cuts == r.cuts {
		r.l.mu.cursors.add(p)
	}
	r.l.mu.Unlock()
}

// rememberColdReader notes the offset at which a reader of old data will continue.
func (r *reading) rememberColdReader(next kafka.Offset) {
	if !r.sweeping {
		return
	}
	r.l.mu.Lock()
	if r.l.mu.cuts == r.cuts {
		r.sweep.next = next
		r.l.mu.cursors.sweeps.add(r.sweep)
	}
	r.l.mu.Unlock()
}

// first finds the batch that holds from: its position and its base offset.
func (r *reading) first() (int64, kafka.Offset, error) {
	if r.from == r.s.base {
		return 0, r.from, nil
	}
	if at, ok := r.known(r.from); ok {
		r.walked = at
		return at, r.from, nil
	}
	indexed, err := r.index.floorOffset(r.s, r.from)
	if err != nil {
		return 0, 0, err
	}
	r.walked = max(indexed, r.skip)
	w := logfile.NewWalk(r.s, r.s.name, r.walked, r.size)
	defer w.Close()
	for {
		at := w.Position
		h, err := w.Next()
		if errors.Is(err, io.EOF) {
			return 0, 0, w.Corrupt(r.from, fmt.Errorf("no batch holds it: %w", logfile.ErrMissing))
		}
		if err != nil {
			return 0, 0, err
		}
		if h.End() <= r.from {
			continue
		}
		if h.BaseOffset > r.from { // batches follow each other
			w.Position = at
			return 0, 0, w.Corrupt(r.from, fmt.Errorf("a batch that begins at %d: %w", h.BaseOffset, logfile.ErrOrder))
		}
		return at, h.BaseOffset, nil
	}
}

// known looks the position of the batch that begins at offset up in memory.
func (r *reading) known(offset kafka.Offset) (int64, bool) {
	r.l.mu.Lock()
	defer r.l.mu.Unlock()
	if r.l.mu.cuts != r.cuts { // the places may be those of a segment that took the place of this one
		return 0, false
	}
	if at, ok := r.l.mu.recent.find(offset, r.s.base); ok {
		return at, true
	}
	return r.l.mu.cursors.find(offset, r.s.base)
}

// last tells where the batches below bound end. known is false when that takes
// a walk; stop is then where the segment ends.
func (r *reading) last() (stop int64, end kafka.Offset, known bool) {
	if r.bound >= r.end {
		return r.size, r.end, true
	}
	if at, ok := r.known(r.bound); ok {
		return at, r.bound, true
	}
	return r.size, r.end, false
}

// cut walks to the last batch that ends within maxBytes and below bound. It
// begins at the last indexed batch that surely does.
func (r *reading) cut(headers io.ReaderAt, start int64, base kafka.Offset, stop int64) (Range, error) {
	rng := Range{Position: start, Base: base, End: base}
	limit := min(stop, start+r.maxBytes)
	below := int64(r.bound - r.s.base)
	e, _, err := r.index.floorEntry(r.s, func(e logfile.IndexEntry) bool { return int64(e.Position) < limit && int64(e.Last) < below })
	if err != nil {
		return rng, err
	}
	from := max(int64(e.Position), start)
	w := logfile.NewWalk(headers, r.s.name, from, r.size)
	defer w.Close()
	if from > start {
		rng.Length = from - start
	}
	for w.Position < stop {
		at := w.Position
		h, err := w.Next()
		if err != nil {
			return rng, err
		}
		if at == from && from > start {
			rng.End, r.ended = h.BaseOffset, at
		}
		tooLarge := w.Position > limit && !(r.minOne && at == start)
		if tooLarge || h.End() > r.bound {
			break
		}
		rng.Length, rng.End = w.Position-start, h.End()
	}
	if rng.Length == 0 {
		rng.Base, rng.End = r.from, r.from
	}
	return rng, nil
}
