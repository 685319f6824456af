package log

import (
	"slices"
	"sync"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// SkippedOffsets counts the offsets for which a consumer receives no record: transaction markers, a mirror's filler
// batches, compacted-away records and, for read_committed consumers, aborted records. Each count is a lower bound,
// because offsets that cannot be read within the Budget are assumed to hold records. Segments that cannot contain
// such offsets are never read.
type SkippedOffsets struct {
	l         *Log
	aheadMu   sync.Mutex // guards `ahead`, and is held during disk I/O
	ahead     tallyList  // caches the counts for a long consumer lag, so that the next count need not read again
	removalMu sync.Mutex // serialises BeforeRemoval, and is held during disk I/O

	// Log.mu guards the following fields.
	deleted  tallyList    // the skipped offsets among the records that this process has deleted
	denseEnd kafka.Offset // this process has seen that every offset below denseEnd held a record
}

// SkippedOffsets returns the log's counter of the offsets for which consumers receive no record.
func (l *Log) SkippedOffsets() *SkippedOffsets { return &l.hollows }

// Budget limits how many more batch headers a count may read, and for how long.
type Budget struct {
	Headers int
	IsLate  func() bool // checked before each read; nil means no deadline
}

func (b *Budget) isSpent() bool { return b.Headers <= 0 || b.IsLate != nil && b.IsLate() }

const (
	// removalHeaders is the number of batch headers that one call of BeforeRemoval may read.
	removalHeaders = 20_000
	// readHeaders is the fixed cost of one read, in batch headers. It accounts for the seek that each large batch
	// needs.
	readHeaders = 16
	// shortRange is the number of offsets up to which the result of a count is not cached.
	shortRange = 1024
)

// Reader describes the consumer for which offsets are counted. Committed is true for a read_committed consumer.
type Reader struct {
	Committed    bool
	Stable, High kafka.Offset // the log's LSO and high watermark; the count extends to High
}

// CountFrom counts the offsets between `from` and the high watermark for which the consumer receives no record.
// Aborted records above the LSO are not counted. The call blocks on disk I/O.
func (h *SkippedOffsets) CountFrom(from kafka.Offset, r Reader, b *Budget) (n int64, isExact bool) {
	decided, isExact := h.decided(from, r, b)
	from = max(from, r.Stable)
	open, isRead := h.count(from, r.High, false, b)
	return decided + open, isExact && isRead && (!r.Committed || from >= r.High)
}

func (h *SkippedOffsets) decided(from kafka.Offset, r Reader, b *Budget) (n int64, isExact bool) {
	if from = h.l.nextSkippable(from, r.Stable); r.Stable-from <= shortRange {
		return h.count(from, r.Stable, r.Committed, b)
	}
	h.aheadMu.Lock()
	defer h.aheadMu.Unlock()
	c, cuts := &h.ahead, h.l.truncationCount()
	if c.cuts != cuts || from < c.first || from > c.end {
		*c = tallyList{first: from, end: from, cuts: cuts}
	}
	c.forget(h.l.Start())
	c.end = h.walk(c.end, r.Stable, true, b, c.add)
	isExact = c.end >= r.Stable
	for _, s := range c.list {
		least, isKnown := s.within(from, r.Stable, r.Committed)
		if !isKnown {
			counted, isRead := h.count(max(from, s.first), min(r.Stable, s.end), r.Committed, b)
			least, isExact = max(least, counted), isExact && isRead
		}
		n += least
	}
	return n, isExact
}

func (h *SkippedOffsets) count(from, to kafka.Offset, committed bool, b *Budget) (n int64, isExact bool) {
	var sum tally
	reached := h.walk(from, to, committed, b, func(s tally) { sum = sum.joined(s) })
	return sum.skipped(committed), reached >= to && !sum.isInexact
}

// NextRecord returns the first offset at or after `from` that may hold a record for the consumer. The call blocks
// on disk I/O.
func (h *SkippedOffsets) NextRecord(from kafka.Offset, r Reader, b *Budget) kafka.Offset {
	for step := kafka.Offset(1); from < r.Stable; step *= 2 {
		to, passed := min(from+step, r.Stable), from
		h.walk(from, to, r.Committed, b, func(s tally) {
			if s.first == passed && s.skipped(r.Committed) == int64(s.end-s.first) {
				passed = s.end
			}
		})
		if from = passed; from < to {
			break
		}
	}
	return from
}

// BeforeRemoval records which offsets without a record will be deleted when the log start offset is raised to
// `start`. It reads the highest offsets first, because they decide whether a nearly caught-up consumer has missed
// any record. The call blocks on disk I/O.
func (h *SkippedOffsets) BeforeRemoval(start kafka.Offset) {
	cuts, first := h.l.truncationCount(), h.l.Start()
	from := h.l.nextSkippable(first, start)
	if from >= start {
		h.note(cuts, func() {
			if h.denseEnd >= first {
				h.denseEnd = max(h.denseEnd, start)
			}
		})
		return
	}
	h.removalMu.Lock()
	defer h.removalMu.Unlock()
	c, budget := h.removed(), Budget{Headers: removalHeaders}
	from = max(from, c.end)
	var found []tally
	for to, step := start, kafka.Offset(shortRange); to > from && !budget.isSpent(); to, step = to-step, 2*step {
		var part []tally
		h.walk(max(from, to-step), to, true, &budget, func(s tally) { part = append(part, s) })
		found = append(part, found...)
	}
	c.list, c.end = slices.Clone(c.list), max(c.end, start)
	// a mirror's filler may stand for records that the source deleted before they were copied, which are real
	// losses
	if h.l.settings().HasFillers {
		found = slices.DeleteFunc(found, func(s tally) bool { return s.isFiller })
	}
	for _, s := range found {
		c.add(s)
	}
	h.note(cuts, func() { h.deleted = c })
}

// note calls `keep` under Log.mu to save a result, unless the log was truncated or rewritten since the count `cuts`
// was taken.
func (h *SkippedOffsets) note(cuts int, keep func()) {
	h.l.mu.Lock()
	defer h.l.mu.Unlock()
	if h.l.mu.cuts == cuts {
		keep()
	}
}

// truncateLocked discards the saved counts if they reach past the offset `end`, because other records may reuse the
// truncated offsets.
func (h *SkippedOffsets) truncateLocked(end kafka.Offset) {
	if h.denseEnd = min(h.denseEnd, end); end < h.deleted.end {
		h.deleted = tallyList{}
	}
}

// removed returns the skipped offsets among the deleted records. The caller must not modify the returned list.
func (h *SkippedOffsets) removed() tallyList {
	h.l.mu.Lock()
	defer h.l.mu.Unlock()
	return h.deleted
}

// HadNoTransactions reports whether the log is known never to have held a transaction. The result can be true only
// if this process has seen every offset that the log ever had. The call does no disk I/O.
func (h *SkippedOffsets) HadNoTransactions() bool {
	h.l.mu.Lock()
	start, end, solid := h.l.mu.start, h.l.mu.end, h.denseEnd
	h.l.mu.Unlock()
	return solid >= start && h.l.nextSkippable(start, end) >= end
}

// CountDeleted counts the deleted offsets in [from, to) that held no record for a consumer, as recorded by
// BeforeRemoval. The call does no disk I/O.
func (h *SkippedOffsets) CountDeleted(from, to kafka.Offset, committed bool) (n int64) {
	if from >= to {
		return 0
	}
	for _, s := range h.removed().list {
		least, _ := s.within(from, to, committed)
		n += least
	}
	return n
}

// walk calls `visit` for each batch in [from, to) that has unused offsets and, if `aborted` is true, for each
// aborted batch. It returns the offset that it reached within the budget.
func (h *SkippedOffsets) walk(from, to kafka.Offset, aborted bool, b *Budget, visit func(tally)) kafka.Offset {
	for from = h.l.nextSkippable(from, to); from < to && !b.isSpent(); from = h.l.nextSkippable(from, to) {
		rng, ok := h.l.readPiece(from, to)
		if !ok {
			break
		}
		b.Headers -= readHeaders
		err := h.l.eachBatch(rng, aborted, func(head *record.Header, isAborted bool) bool {
			s := tallyOf(head, isAborted, from, to)
			if s.skipped(true) > 0 || s.isInexact {
				visit(s)
			}
			from = max(from, s.end)
			b.Headers--
			return true
		})
		if err != nil || from < min(to, rng.End) {
			break
		}
	}
	return from
}

// nextSkippable returns the first offset in [from, to) whose segment may contain offsets without a record. If there
// is no such offset, it returns the greater of `from` and `to`.
func (l *Log) nextSkippable(from, to kafka.Offset) kafka.Offset {
	if from >= to {
		return from
	}
	hasFillers, compacted := l.settings().HasFillers, l.CompactionState().SupersedeEnd
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.mu.segments {
		if s.end > from && (s.transactions != nil || s.base < compacted || s.sparse && hasFillers) {
			return min(to, max(from, s.base))
		}
	}
	return to
}

func (l *Log) truncationCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.cuts
}
