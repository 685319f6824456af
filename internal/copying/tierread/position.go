package tierread

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

const (
	// clientTimeout is how long a connected client's position lasts without a read. It is the default of
	// connections.max.idle.ms.
	clientTimeout = 10 * time.Minute
	// Nothing tells when a reader inside the broker has left. It has internalTimeout to come back for a download, and
	// revisitWithin to continue after it has got records.
	internalTimeout, revisitWithin = 2 * time.Minute, 5 * time.Second
	// Once a broker has positionsMax positions, only the first windowMax reads of a scan get new ones.
	positionsMax = 50_000
)

// position is where one consumer reads one partition.
type position struct {
	by *consumer
	of *history
	// The last read began at `asked`, and the next one is expected at `from`. No record lies between `from` and `at`, so
	// a long run of aborted records need not fit into the cache. The evicted records end at `to`.
	asked, from, at, to kafka.Offset
	askedAt             time.Time
	scan, maxBytes      int
	wake                func()

	// turn holds the records at `at`, or the pending list that leads to them. ahead holds records that follow.
	turn  *hold
	ahead []*hold
	// window is how many downloads are read ahead.
	window int
	// displaced counts how often the records of the turn were displaced since the consumer last got any.
	displaced int
	// err is the failure of a download that a read has waited for. A slow consumer gets it with its next read.
	err error

	isWanted     bool // isWanted is true if the position is to get a turn.
	isAwaited    bool // isAwaited is true if a read waits for the position.
	isSequential bool // isSequential is true once a read has continued where the previous one ended.
}

// isInFetch reports whether the consumer's running or last scan has read the position.
func (p *position) isInFetch() bool { return p.scan >= p.by.scans-1 }

func (p *position) holds(it *item) bool {
	return slices.ContainsFunc(it.holds, func(h *hold) bool { return h.position == p })
}

func (p *position) widenWindow() { p.window = min(max(2, 2*p.window), windowMax) }

// positionOf returns the position that a read repeats or continues, or else a new one. It returns nil if there are too many.
func (r *Reader) positionOf(q partition.EvictedRequest) *position {
	c, isClient := q.Consumer.(*consumer)
	mayAdd := !isClient || c.reads.Add(1) <= windowMax || r.positions < positionsMax
	h := r.historyOf(q.ID)
	for _, p := range h.positions {
		if (p.by == c || !isClient && p.by.isInternal) && p.asked <= q.From && q.From <= p.from {
			return p
		}
	}
	if !mayAdd {
		return nil
	}
	if !isClient {
		c = &consumer{r: r, isInternal: true}
	}
	p := &position{by: c, of: h, asked: q.From, from: q.From, at: q.From}
	h.positions, c.positions = append(h.positions, p), append(c.positions, p)
	r.positions++
	return p
}

// noteRead moves a position to the offset of a read, and reports whether that is above the offset of the previous read.
func (p *position) noteRead(q partition.EvictedRequest, now time.Time) (hasMoved bool) {
	hasMoved = q.From > p.asked
	if q.From != p.from {
		p.from, p.at = q.From, q.From
	}
	p.asked, p.to, p.maxBytes, p.wake = q.From, q.To, q.MaxBytes, q.Wake
	p.askedAt, p.scan, p.isWanted, p.isSequential = now, p.by.scans, true, p.isSequential || hasMoved
	return hasMoved
}

// locate moves p.at past the cached offsets that have no record, and resolves it. It returns nothing at p.to.
func (r *Reader) locate(p *position, now time.Time) (*item, location, error) {
	for p.at < p.to {
		it, l, err := r.resolve(p.of, p.at, now)
		if it == nil || !it.isReady() {
			return it, l, err
		}
		b := &it.batches
		if first := b.firstFrom(p.at); first < len(b.index) {
			if p.at = max(p.at, b.index[first].base); p.at < p.to {
				return it, l, nil
			}
		} else if p.at = it.To; b.firstFrom(it.From) == len(b.index) {
			p.widenWindow()
		}
	}
	return nil, location{}, nil
}

// advance is locate, and also releases what the position has passed. It notifies the consumer if a read need not wait any more.
func (r *Reader) advance(p *position, now time.Time) (*item, location, error) {
	it, l, err := r.locate(p, now)
	if err != nil || p.at >= p.to {
		if p.isWanted = false; p.isAwaited {
			p.err = err
		}
		r.releaseAll(p)
		r.notify(p)
		return nil, l, err
	}
	if it != nil && p.holds(it) {
		r.takeTurn(p, it)
	} else {
		r.release(p.turn)
	}
	for i := len(p.ahead) - 1; i >= 0; i-- {
		if h := p.ahead[i]; h.it.From <= p.at {
			r.release(h)
		}
	}
	return it, l, nil
}

// takeTurn makes `it` the item of the position's turn.
func (r *Reader) takeTurn(p *position, it *item) {
	if p.turn == nil || p.turn.it != it {
		r.release(p.turn)
		p.turn, it.isAsked = r.hold(it, p.by, p, p.displaced), true
	}
	if it.isReady() {
		r.notify(p)
	}
}

// notify ends the wait of a position's reader. The next call of unlockAndWake wakes the partition.
func (r *Reader) notify(p *position) {
	if !p.isAwaited {
		return
	}
	p.isAwaited, r.wakes = false, append(r.wakes, p.wake)
	if c := p.by; c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

func (r *Reader) unlockAndWake() {
	wakes := r.wakes
	r.wakes = nil
	r.mu.Unlock()
	for _, wake := range wakes {
		wake()
	}
}

func (r *Reader) releaseAhead(p *position) {
	for len(p.ahead) > 0 {
		r.release(p.ahead[0])
	}
}

func (r *Reader) releaseAll(p *position) {
	r.release(p.turn)
	r.releaseAhead(p)
}

func (r *Reader) drop(p *position) {
	r.releaseAll(p)
	r.notify(p) // A reader that is still there asks again.
	p.of.positions, p.by.positions = without(p.of.positions, p), without(p.by.positions, p)
	r.positions--
}

// agePosition applies the timeouts to a position.
func (r *Reader) agePosition(p *position, now time.Time) {
	switch away := now.Sub(p.askedAt); {
	case p.by.isGone() || away >= r.timeoutOf(p):
		r.drop(p)
	case p.turn != nil && r.isStalled(p.turn.it, now):
		r.notify(p)
	case p.window > 0 && away >= keepFor:
		p.window = 0
		r.releaseAhead(p)
	}
}

func (r *Reader) timeoutOf(p *position) time.Duration {
	switch {
	case p.by.isInternal && p.asked < p.from:
		return revisitWithin
	case p.by.isInternal:
		return internalTimeout
	case p.isInFetch() || p.turn != nil:
		return clientTimeout
	case r.positions >= positionsMax:
		return 0
	}
	return keepFor
}
