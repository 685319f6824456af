package tierread

import (
	"net"
	"slices"
	"time"

	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// replyPart implements partition.EvictedPart. It names cached records by their position, not by a pointer,
// so that the cache can free them while a client does not read its socket.
type replyPart struct {
	id kafka.TopicIDPartition
	location
	from, to   int // These are positions in the bytes of the download.
	hold       *hold
	isReleased bool
}

func (r *Reader) newReplyPart(c *consumer, it *item, from, to int) *replyPart {
	c.unsent++
	return &replyPart{id: it.of.id, location: it.location, from: from, to: to, hold: r.hold(it, c, nil, replyPriority)}
}

// Len implements partition.EvictedPart.
func (p *replyPart) Len() int { return p.to - p.from }

// CopyTo implements partition.EvictedPart. An error closes the connection, so it repeats a failed download for
// stallTimeout, unless the object is damaged.
func (p *replyPart) CopyTo(dst []byte, from int) error {
	var failedAt time.Time
	for c := p.hold.by; ; {
		bytes, awaited := p.cached()
		if awaited == nil {
			copy(dst, bytes[from:])
			return nil
		}
		select {
		case <-awaited.done:
		case <-c.gone:
			return net.ErrClosed
		case <-c.r.ctx.Done():
			return errStopped
		}
		err := awaited.err
		if err == nil {
			continue
		}
		if failedAt.IsZero() {
			failedAt = c.r.o.Clock.Now()
		}
		if archivestore.IsDamage(err) || c.r.o.Clock.Since(failedAt) >= stallTimeout {
			return err
		}
		// The failed item expires after this delay, and `cached` then starts a new download.
		if !clock.Wait(c.r.ctx, c.r.o.Clock, retryDelay(err), c.gone) || c.isGone() {
			return err
		}
	}
}

// cached returns the part's bytes, or else the item whose download has to end first.
func (p *replyPart) cached() ([]byte, *item) {
	c := p.hold.by
	c.r.mu.Lock()
	defer c.r.mu.Unlock()
	now := c.r.o.Clock.Now()
	if p.hold.it == nil {
		// The reply's size is sent already, so only the same range of the same object will do.
		h := c.r.historyOf(p.id)
		i := slices.IndexFunc(h.items, func(it *item) bool {
			return it.Entry.Object == p.Entry.Object && it.Level == p.Level && it.From == p.From && it.To == p.To
		})
		if i < 0 {
			i = len(h.items)
			c.r.queues[clientQueue] = slices.Insert(c.r.queues[clientQueue], 0, h.add(p.location, now))
		}
		it := h.items[i]
		p.hold, it.isAsked, it.usedAt = c.r.hold(it, c, nil, p.hold.priority+1), true, now
		c.r.startQueued(now)
	}
	it := p.hold.it
	if it.usedAt = now; !it.isReady() {
		return nil, it
	}
	return it.batches.bytes[p.from:p.to], nil
}

// Release implements partition.EvictedPart.
func (p *replyPart) Release() {
	if p.isReleased {
		return
	}
	p.isReleased = true
	c := p.hold.by
	c.r.mu.Lock()
	defer c.r.unlockAndWake()
	c.r.release(p.hold)
	if c.unsent--; c.unsent == 0 {
		c.r.schedule(c, c.r.o.Clock.Now())
	}
}
