package log

import (
	"slices"
	"sync"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Hollows counts the offsets that a reader gets no record for: markers, a mirror's fillers, what compaction has removed, and for
// a reader of committed records those that were aborted. Each count is a lower bound: what cannot be read, or not within a Budget, is
// taken for records. Segments that can have none of these are never read.
type Hollows struct {
	l       *Log
	reading sync.Mutex // guards ahead, and is held across the disk
	ahead   census     // spares the next count of a long backlog its reads
	noting  sync.Mutex // is held across the disk

	// The log's lock guards these.
	gone  census       // of what this process has deleted
	solid kafka.Offset // it has seen that no offset below was hollow
}

// Hollows returns those of a log.
func (l *Log) Hollows() *Hollows { return &l.hollows }

// Budget is how much more may be read.
type Budget struct {
	Headers int
	IsLate  func() bool // is asked before each read; nil: never
}

func (b *Budget) isSpent() bool { return b.Headers <= 0 || b.IsLate != nil && b.IsLate() }

const (
	// removalHeaders is the budget of one removal.
	removalHeaders = 20_000
	// readHeaders is what each read costs beside its headers. Large batches take a seek each.
	readHeaders = 16
	// shortRange is up to how many offsets nothing is remembered of a count.
	shortRange = 1024
)

// Reader is who a count is for.
type Reader struct {
	Committed    bool
	Stable, High kafka.Offset // of the log; it reads up to High
}

// Ahead counts those from an offset on. Behind an open transaction it counts no aborted records. It waits for the disk.
func (h *Hollows) Ahead(from kafka.Offset, r Reader, b *Budget) (n int64, isExact bool) {
	decided, isExact := h.decided(from, r, b)
	from = max(from, r.Stable)
	open, isRead := h.count(from, r.High, false, b)
	return decided + open, isExact && isRead && (!r.Committed || from >= r.High)
}

func (h *Hollows) decided(from kafka.Offset, r Reader, b *Budget) (n int64, isExact bool) {
	if from = h.l.nextHollow(from, r.Stable); r.Stable-from <= shortRange {
		return h.count(from, r.Stable, r.Committed, b)
	}
	h.reading.Lock()
	defer h.reading.Unlock()
	c, cuts := &h.ahead, h.l.cutsSoFar()
	if c.cuts != cuts || from < c.first || from > c.end {
		*c = census{first: from, end: from, cuts: cuts}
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

func (h *Hollows) count(from, to kafka.Offset, committed bool, b *Budget) (n int64, isExact bool) {
	var sum tally
	reached := h.walk(from, to, committed, b, func(s tally) { sum = sum.joined(s) })
	return sum.hollow(committed), reached >= to && !sum.isVague
}

// Pass returns the first offset from one on that may have a record. It waits for the disk.
func (h *Hollows) Pass(from kafka.Offset, r Reader, b *Budget) kafka.Offset {
	for step := kafka.Offset(1); from < r.Stable; step *= 2 {
		to, passed := min(from+step, r.Stable), from
		h.walk(from, to, r.Committed, b, func(s tally) {
			if s.first == passed && s.hollow(r.Committed) == int64(s.end-s.first) {
				passed = s.end
			}
		})
		if from = passed; from < to {
			break
		}
	}
	return from
}

// BeforeRemoval notes those that go when the log start is raised to an offset. It begins with the last ones, which decide whether
// a reader that had nearly finished has lost anything. It waits for the disk.
func (h *Hollows) BeforeRemoval(start kafka.Offset) {
	cuts, first := h.l.cutsSoFar(), h.l.Start()
	from := h.l.nextHollow(first, start)
	if from >= start {
		h.note(cuts, func() {
			if h.solid >= first {
				h.solid = max(h.solid, start)
			}
		})
		return
	}
	h.noting.Lock()
	defer h.noting.Unlock()
	c, budget := h.removed(), Budget{Headers: removalHeaders}
	from = max(from, c.end)
	var found []tally
	for to, step := start, kafka.Offset(shortRange); to > from && !budget.isSpent(); to, step = to-step, 2*step {
		var part []tally
		h.walk(max(from, to-step), to, true, &budget, func(s tally) { part = append(part, s) })
		found = append(part, found...)
	}
	c.list, c.end = slices.Clone(c.list), max(c.end, start)
	if h.l.settings().HasFillers { // one may stand for records that the source deleted before they were copied, which are lost
		found = slices.DeleteFunc(found, func(s tally) bool { return s.isFiller })
	}
	for _, s := range found {
		c.add(s)
	}
	h.note(cuts, func() { h.gone = c })
}

// note keeps what was read, unless the log has been cut or rewritten meanwhile.
func (h *Hollows) note(cuts int, keep func()) {
	h.l.mu.Lock()
	defer h.l.mu.Unlock()
	if h.l.mu.cuts == cuts {
		keep()
	}
}

// cutLocked forgets what is noted from an offset on: other records may get the same offsets.
func (h *Hollows) cutLocked(end kafka.Offset) {
	if h.solid = min(h.solid, end); end < h.gone.end {
		h.gone = census{}
	}
}

// removed has a list that must not be changed.
func (h *Hollows) removed() census {
	h.l.mu.Lock()
	defer h.l.mu.Unlock()
	return h.gone
}

// HadNoTransactions is true only if this process has seen every offset that the log ever had. It does not wait for the disk.
func (h *Hollows) HadNoTransactions() bool {
	h.l.mu.Lock()
	start, end, solid := h.l.mu.start, h.l.mu.end, h.solid
	h.l.mu.Unlock()
	return solid >= start && h.l.nextHollow(start, end) >= end
}

// Gone counts those in [from, to) that BeforeRemoval has noted. It does not wait for the disk.
func (h *Hollows) Gone(from, to kafka.Offset, committed bool) (n int64) {
	if from >= to {
		return 0
	}
	for _, s := range h.removed().list {
		least, _ := s.within(from, to, committed)
		n += least
	}
	return n
}

// walk tells of each batch with unused offsets in [from, to), and with aborted of each aborted batch. It returns how far it has come.
func (h *Hollows) walk(from, to kafka.Offset, aborted bool, b *Budget, tell func(tally)) kafka.Offset {
	for from = h.l.nextHollow(from, to); from < to && !b.isSpent(); from = h.l.nextHollow(from, to) {
		rng, ok := h.l.readPiece(from, to)
		if !ok {
			break
		}
		b.Headers -= readHeaders
		err := h.l.eachBatch(rng, aborted, func(head *record.Header, isAborted bool) bool {
			s := tallyOf(head, isAborted, from, to)
			if s.hollow(true) > 0 || s.isVague {
				tell(s)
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

// nextHollow is the first offset of [from, to) in a segment that may have hollow ones. Without one it is the greater of both.
func (l *Log) nextHollow(from, to kafka.Offset) kafka.Offset {
	if from >= to {
		return from
	}
	hasFillers, compacted := l.settings().HasFillers, l.Told().Used
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.mu.segments {
		if s.end > from && (s.transactions != nil || s.base < compacted || s.sparse && hasFillers) {
			return min(to, max(from, s.base))
		}
	}
	return to
}

func (l *Log) cutsSoFar() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.cuts
}
