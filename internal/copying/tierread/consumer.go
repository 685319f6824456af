package tierread

import (
	"slices"
	"sync/atomic"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/replication/partition"
)

// windowMax limits the unfinished downloads of one consumer, and its read-ahead. A download has about 1 MiB, or one
// small chunk.
const windowMax = 16

// consumer is a client's connection, or one reader inside the broker. Reader.mu guards its fields.
type consumer struct {
	r *Reader
	// isInternal is true for a reader inside the broker, such as a share group. It has one position, and makes no scans.
	isInternal bool
	gone       <-chan struct{}
	// positions is in the order of their next turns.
	positions []*position
	// changed is closed when a read that had to wait is worth repeating. It is nil while none waits.
	changed chan struct{}
	// held is the sum of the bytes of the consumer's holds, and unsent counts the parts of its reply.
	held, unsent int

	scans      int          // scans counts the finished scans.
	reads      atomic.Int32 // reads counts the reads of the running scan. It needs no lock.
	scannedAt  time.Time
	replyBytes int
}

// NewConsumer returns the state of a client's connection. What it holds in the cache is released after `gone` is closed.
func (r *Reader) NewConsumer(gone <-chan struct{}) partition.EvictedConsumer {
	return &consumer{r: r, gone: gone}
}

// EndScan implements partition.EvictedConsumer.
func (c *consumer) EndScan(replyBytes int) (isFirst bool) {
	if c.reads.Swap(0) == 0 {
		return false
	}
	c.r.mu.Lock()
	defer c.r.unlockAndWake()
	now := c.r.o.Clock.Now()
	isFirst = now.Sub(c.scannedAt) >= clientTimeout
	c.scans, c.scannedAt, c.replyBytes = c.scans+1, now, replyBytes
	c.r.schedule(c, now)
	return isFirst
}

func (c *consumer) isGone() bool {
	select {
	case <-c.gone:
		return true
	default:
		return false
	}
}

// changes returns the channel on which a read waits.
func (c *consumer) changes() <-chan struct{} {
	if c.changed == nil {
		c.changed = make(chan struct{})
	}
	return c.changed
}

// hasRoom reports whether a consumer may also hold x. Its share is a quarter of the memory that nobody holds, so shares
// shrink as consumers arrive. The last quarter of the cache is left for the one download that every consumer may hold.
func (r *Reader) hasRoom(c *consumer, x archivestore.Extent) bool {
	return c.held == 0 || c.held+holdBytes(x) <= (r.o.CacheBytes/4*3-r.held)/4
}

// turns sums up the turns of the positions in a consumer's last fetch.
type turns struct{ count, pending, bytes int }

func (t *turns) add(p *position) {
	if p.turn == nil || !p.isInFetch() {
		return
	}
	t.count, t.bytes = t.count+1, t.bytes+p.turn.bytes
	if p.turn.it.isPending() {
		t.pending++
	}
}

// schedule starts the downloads for a consumer's next reply. It reads ahead only if no position waits for its turn.
func (r *Reader) schedule(c *consumer, now time.Time) {
	if c.isGone() {
		return // The next tick drops its positions.
	}
	t, isComplete := r.giveTurns(c, now)
	r.startQueued(now)
	if !isComplete {
		return
	}
	for _, p := range c.positions {
		if p.turn != nil && p.isInFetch() && now.Sub(p.askedAt) < keepFor {
			r.readAhead(p, min(p.window, (windowMax+t.count-1)/t.count), now)
		}
	}
}

// giveTurns gives turns to the waiting positions in their order, as far as one reply and the consumer's share can hold
// their records. It reports whether none is left waiting.
func (r *Reader) giveTurns(c *consumer, now time.Time) (t turns, isComplete bool) {
	for _, p := range c.positions {
		t.add(p)
	}
	for _, p := range c.positions {
		if p.turn != nil || !p.isWanted || !p.isInFetch() {
			continue
		}
		if it, l, _ := r.advance(p, now); p.turn == nil && p.isWanted {
			if !r.mayTakeTurn(c, t, l.Extent) {
				return t, false
			}
			if it == nil || it.state == removed {
				it = p.of.add(l, now)
				r.enqueue(it, c)
			}
			r.takeTurn(p, it)
		}
		t.add(p)
	}
	return t, true
}

// mayTakeTurn reports whether a consumer with the turns t may have another one, for x. If its share is used up, the
// positions that its last fetch has left out lose their holds.
func (r *Reader) mayTakeTurn(c *consumer, t turns, x archivestore.Extent) bool {
	if t.pending >= windowMax || t.count > 0 && t.bytes+holdBytes(x) > c.replyBytes {
		return false
	}
	if r.hasRoom(c, x) {
		return true
	}
	for _, p := range c.positions {
		if !p.isInFetch() {
			r.releaseAll(p)
		}
	}
	return r.hasRoom(c, x) || t.count == 0 && c.unsent == 0
}

// readAhead holds and starts the `window` downloads that follow a position's turn. For a sequential reader, it also takes
// as many small chunks as fill one read. Reading ahead never delays a download that a reader waits for.
func (r *Reader) readAhead(p *position, window int, now time.Time) {
	at, bytes := p.turn.it.To, p.turn.bytes
	if p.turn.it.Level < archivestore.LevelChunk || window == 0 && !p.isSequential {
		return
	}
	for n := 0; at < p.to && n < windowMax; {
		it, l, err := r.resolve(p.of, at, now)
		if bytes += holdBytes(l.Extent); err != nil || n >= window && bytes > min(p.maxBytes, archive.BlockBytes) {
			return
		}
		isHeld := it != nil && p.holds(it)
		if !isHeld && !r.hasRoom(p.by, l.Extent) {
			return
		}
		if it == nil {
			if r.hasQueued() || !r.admit(l.Extent, now) {
				return
			}
			it = p.of.add(l, now)
			r.start(it, now)
		}
		if it.Level < archivestore.LevelChunk || p.turn == nil {
			return
		}
		if !isHeld && it.Level == archivestore.LevelRecords {
			p.ahead = append(p.ahead, r.hold(it, p.by, p, aheadPriority))
		}
		at, n = it.To, n+max(1, it.Bytes/archive.BlockBytes)
	}
}

// without removes x from a list.
func without[T comparable](list []T, x T) []T {
	if i := slices.Index(list, x); i >= 0 {
		return slices.Delete(list, i, i+1)
	}
	return list
}
