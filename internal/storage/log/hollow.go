package log

import (
	"slices"
	"sync"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Hollows counts the offsets that a reader gets no record for because of transactions: markers, and for a reader of committed
// records those that were aborted. Each count is a lower bound: what cannot be read, or not within a Budget, is taken for records.
// Segments without a transactional batch are never read.
type Hollows struct {
	l       *Log
	reading sync.Mutex // guards ahead, and is held across the disk
	ahead   census     // spares the next count of a long backlog its reads
	noting  sync.Mutex // is held across the disk
	mu      sync.Mutex // guards gone
	gone    census     // of what this process has deleted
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

// Ahead counts those from an offset on. Behind an open transaction it counts only markers. It waits for the disk.
func (h *Hollows) Ahead(from kafka.Offset, r Reader, b *Budget) int64 {
	decided := h.decided(from, r, b)
	return decided + h.count(max(from, r.Stable), r.High, false, b)
}

func (h *Hollows) decided(from kafka.Offset, r Reader, b *Budget) (n int64) {
	if from = h.l.nextTransactional(from, r.Stable); r.Stable-from <= shortRange {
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
	for _, s := range c.list {
		least, isExact := s.within(from, r.Stable, r.Committed)
		if !isExact {
			least = max(least, h.count(max(from, s.first), min(r.Stable, s.end), r.Committed, b))
		}
		n += least
	}
	return n
}

func (h *Hollows) count(from, to kafka.Offset, committed bool, b *Budget) (n int64) {
	h.walk(from, to, committed, b, func(s tally) { n += s.hollow(committed) })
	return n
}

// Pass returns the first offset from one on that may have a record. It waits for the disk.
func (h *Hollows) Pass(from kafka.Offset, r Reader, b *Budget) kafka.Offset {
	for step := kafka.Offset(1); from < r.Stable; step *= 2 {
		to, passed := min(from+step, r.Stable), from
		h.walk(from, to, r.Committed, b, func(s tally) {
			if s.first == passed {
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
	from := h.l.nextTransactional(h.l.Start(), start)
	if from >= start {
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
	for _, s := range found {
		c.add(s)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.gone = c
}

// removed is empty after a cut or a rewrite: other records may have the same offsets. Its list must not be changed.
func (h *Hollows) removed() census {
	cuts := h.l.cutsSoFar()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.gone.cuts != cuts {
		return census{cuts: cuts}
	}
	return h.gone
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

// walk tells of each marker in [from, to), and with aborted of each aborted batch. It returns how far it has come.
func (h *Hollows) walk(from, to kafka.Offset, aborted bool, b *Budget, tell func(tally)) kafka.Offset {
	for from = h.l.nextTransactional(from, to); from < to && !b.isSpent(); from = h.l.nextTransactional(from, to) {
		rng, ok := h.l.readPiece(from, to)
		if !ok {
			break
		}
		b.Headers -= readHeaders
		err := h.l.eachBatch(rng, aborted, func(head *record.Header, isAborted bool) bool {
			s := tally{first: max(from, head.BaseOffset), end: min(to, head.End())}
			switch size := int64(s.end - s.first); {
			case size <= 0, head.IsGap():
			case head.Attributes.Control():
				s.markers = size
			case isAborted:
				s.aborted = size
			}
			if s.hollow(true) > 0 {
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

// nextTransactional is the first offset of [from, to) in a segment with transactional batches. Without one it is the greater of both.
func (l *Log) nextTransactional(from, to kafka.Offset) kafka.Offset {
	if from >= to {
		return from
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.mu.segments {
		if s.transactions != nil && s.end > from {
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
