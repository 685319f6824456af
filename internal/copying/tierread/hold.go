package tierread

import (
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
)

// idleAfter is how long held records must be unused before they may be displaced.
const idleAfter = 2 * time.Second

// The priority of a turn begins at 0, between these two. Except for read-ahead, it rises each time that the records are
// displaced, so even the slowest consumer eventually finds them in the cache.
const aheadPriority, replyPriority = -1, 1

// hold keeps an item in the download queue or in the cache, for a position or for a reply.
type hold struct {
	it       *item // it is nil after the release.
	by       *consumer
	position *position // position is nil for a reply.
	bytes    int
	priority int
}

// holdBytes returns what a hold on x counts against a consumer's share. A list counts as the records that it leads to.
// The minimum limits the number of holds.
func holdBytes(x archivestore.Extent) int {
	if x.Level != archivestore.LevelRecords {
		return archive.BlockBytes
	}
	return max(x.Bytes, 16<<10)
}

func (r *Reader) hold(it *item, c *consumer, p *position, priority int) *hold {
	h := &hold{it: it, by: c, position: p, bytes: holdBytes(it.Extent), priority: priority}
	it.holds, c.held, r.held = append(it.holds, h), c.held+h.bytes, r.held+h.bytes
	r.classify(it)
	return h
}

// release ends a hold, unless it is nil or has ended. A queued download that nobody else holds is cancelled.
func (r *Reader) release(h *hold) {
	if h == nil || h.it == nil {
		return
	}
	it := h.it
	h.it, it.holds = nil, without(it.holds, h)
	h.by.held, r.held = h.by.held-h.bytes, r.held-h.bytes
	if p := h.position; p != nil {
		if p.ahead = without(p.ahead, h); p.turn == h {
			p.turn = nil
		}
	}
	r.classify(it)
	if it.state == queued && len(it.holds) == 0 {
		r.remove(it)
	}
}

func (it *item) priority() int {
	highest := aheadPriority
	for _, h := range it.holds {
		highest = max(highest, h.priority)
	}
	return highest
}

// displaceIdle removes the idle item with the lowest priority, to make room for `bytes`. Idle items may keep half of the
// cache, so that fast and slow consumers cannot starve each other. It reports whether it has removed an item.
func (r *Reader) displaceIdle(bytes int, now time.Time) bool {
	var lowest *item
	idle := 0
	for e := r.heldItems.Front(); e != nil; e = e.Next() {
		if it := e.Value.(*item); now.Sub(it.usedAt) >= idleAfter {
			if idle += it.cost; lowest == nil || it.priority() < lowest.priority() {
				lowest = it
			}
		}
	}
	if lowest == nil || idle <= min(r.o.CacheBytes/2, r.o.CacheBytes-r.listBytes-bytes) {
		return false
	}
	for _, h := range lowest.holds {
		if p := h.position; p != nil && p.turn == h {
			p.displaced, p.isWanted = p.displaced+1, false // The next read asks for the download again.
		}
	}
	r.remove(lowest)
	return true
}
