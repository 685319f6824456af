package tierread

import (
	"container/list"
	"math"
	"slices"
	"time"

	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// keepFor is how long an item that nobody holds stays in the cache without being used.
	keepFor = 30 * time.Second
	// stallTimeout is how long a reader waits without progress before it gets an error. The download continues.
	stallTimeout = 10 * time.Second
	// downloadsMax limits the running downloads. It leaves some of the store's objects.CallsMax to look-ups.
	downloadsMax = 20
	// A partition keeps at most spareMax items with records that nobody holds, and listsMax items with lists.
	spareMax, listsMax = 24, 48
	// itemBytes and extentBytes estimate the memory of an item without its content, and of one extent in a list.
	itemBytes, extentBytes = 512, 200
)

// Clients and the readers inside the broker have a download queue each, so that a share group with many partitions does
// not keep clients waiting.
const clientQueue, internalQueue = 0, 1

// cache is the state that Reader.mu guards.
type cache struct {
	histories map[kafka.TopicIDPartition]*history
	// queues has the items that wait to be downloaded, oldest first. Some may have been removed. The queues alternate.
	queues    [2][]*item
	nextQueue int
	// Each ready item is in one of these classes, oldest first: records with holds, records without, and lists.
	heldItems, spareItems, listItems list.List
	// used is the sum of the items' cost, and listBytes is the lists' part of it. held is the sum of the holds' bytes.
	used, listBytes, held int
	positions             int       // positions counts the positions of all partitions.
	wakes                 []func()  // wakes has the partitions to wake once the lock is released.
	downloads             int       // downloads counts the running downloads.
	progressAt            time.Time // progressAt is when a download last succeeded, or began while none was running.
	// allowance is how many bytes the rate limit allowed at allowanceAt. It is negative after a large download.
	allowance   float64
	allowanceAt time.Time
}

// history holds the items and positions of one partition.
type history struct {
	id        kafka.TopicIDPartition
	items     []*item
	positions []*position
	failure   Failure
	loggedAt  time.Time
}

// location is an extent together with the source whose manifest led to it.
type location struct {
	archivestore.Extent
	source Source
}

type itemState uint8

const (
	queued itemState = iota
	downloading
	finished
	removed
)

// item is one download and its result. Its location changes only when the download ends.
type item struct {
	location
	of    *history
	state itemState
	done  chan struct{} // done is closed when the download ends.
	// since is when the item entered its state, and usedAt is when a reader last needed the item.
	since, usedAt time.Time
	cost          int
	isAsked       bool // isAsked is false for an item that was only read ahead.
	holds         []*hold
	class         *list.List
	element       *list.Element // element is the item's place in its class.

	parts   []archivestore.Extent
	batches batches
	err     error
}

func (it *item) isPending() bool { return it.state < finished }

func (it *item) isReady() bool { return it.state == finished && it.err == nil }

func (it *item) isSpare() bool {
	return it.isReady() && it.Level == archivestore.LevelRecords && len(it.holds) == 0
}

func (it *item) isList() bool { return it.isReady() && it.Level != archivestore.LevelRecords }

func (r *Reader) historyOf(id kafka.TopicIDPartition) *history {
	h := r.histories[id]
	if h == nil {
		h = &history{id: id}
		r.histories[id] = h
		clock.Signal(r.kick)
	}
	return h
}

func (h *history) add(l location, now time.Time) *item {
	it := &item{location: l, of: h, done: make(chan struct{}), since: now, usedAt: now}
	h.items = append(h.items, it)
	return it
}

// deepest returns the item that covers an offset and is nearest to the records, or nil.
func (h *history) deepest(at kafka.Offset) (best *item) {
	for _, it := range h.items {
		if it.From <= at && at < it.To && (best == nil || it.Level > best.Level || it.Level == best.Level && !best.isReady()) {
			best = it
		}
	}
	return best
}

func (r *Reader) enqueue(it *item, by *consumer) {
	i := clientQueue
	if by.isInternal {
		i = internalQueue
	}
	r.queues[i] = append(r.queues[i], it)
}

func (r *Reader) hasQueued() bool { return len(r.queues[clientQueue])+len(r.queues[internalQueue]) > 0 }

// startQueued starts queued downloads in their order, as long as there is room.
func (r *Reader) startQueued(now time.Time) {
	for ; r.hasQueued(); r.nextQueue = 1 - r.nextQueue {
		queue := r.queues[r.nextQueue]
		if len(queue) == 0 {
			continue
		}
		if it := queue[0]; it.state == queued {
			if !r.admit(it.Extent, now) {
				return
			}
			r.start(it, now)
		}
		queue[0], r.queues[r.nextQueue] = nil, queue[1:]
	}
}

// admit reports whether the download of x may start now, and makes room for its records. If the cache has no other
// records, they may have any size.
func (r *Reader) admit(x archivestore.Extent, now time.Time) bool {
	if r.downloads >= downloadsMax || r.ctx.Err() != nil || r.refill(now) <= 0 {
		return false
	}
	return x.Level != archivestore.LevelRecords || r.makeRoom(x.Bytes, now) || r.used == r.listBytes
}

// makeRoom removes spare records, and then idle ones, until `bytes` more fit into the cache. It reports whether they do.
func (r *Reader) makeRoom(bytes int, now time.Time) bool {
	for r.used+bytes > r.o.CacheBytes {
		if oldest := r.spareItems.Front(); oldest != nil {
			r.remove(oldest.Value.(*item))
		} else if !r.displaceIdle(bytes, now) {
			return false
		}
	}
	return true
}

// refill returns how many bytes the rate limit allows now. Unused allowance accumulates for one second.
func (r *Reader) refill(now time.Time) float64 {
	rate := float64(r.o.BytesPerSecond())
	if rate < 1 {
		rate = math.MaxInt64
	}
	r.allowance, r.allowanceAt = min(rate, r.allowance+rate*max(0, now.Sub(r.allowanceAt).Seconds())), now
	return r.allowance
}

// setCost sets the memory that an item uses.
func (r *Reader) setCost(it *item, cost int) {
	if it.Level != archivestore.LevelRecords {
		r.listBytes += cost - it.cost
	}
	r.used += cost - it.cost
	it.cost = cost
}

// classify moves an item to the class that its state and its holds call for.
func (r *Reader) classify(it *item) {
	var class *list.List
	switch {
	case it.isList():
		class = &r.listItems
	case it.isSpare():
		class = &r.spareItems
	case it.isReady():
		class = &r.heldItems
	}
	if class == it.class {
		return
	}
	if it.class != nil {
		it.class.Remove(it.element)
	}
	if it.class = class; class != nil {
		it.element = class.PushBack(it)
	}
}

// trim removes a partition's least recently used items of a class, except for `keep`, until `most` are left.
func (r *Reader) trim(class *list.List, most int, keep *item) {
	for {
		var oldest *item
		count := 0
		for _, it := range keep.of.items {
			if it.class != class {
				continue
			}
			if count++; it != keep && (oldest == nil || it.usedAt.Before(oldest.usedAt)) {
				oldest = it
			}
		}
		if count <= most {
			return
		}
		r.remove(oldest)
	}
}

// remove takes an item out of the cache, and ends its holds. The memory of its records is never reused.
func (r *Reader) remove(it *item) {
	r.setCost(it, 0)
	it.state, it.parts, it.batches = removed, nil, batches{}
	for len(it.holds) > 0 {
		r.release(it.holds[0])
	}
	r.classify(it)
	it.of.items = without(it.of.items, it)
}

// isStalled reports whether an item has waited too long for the store. Waiting for room or for the rate limit is no failure.
func (r *Reader) isStalled(it *item, now time.Time) bool {
	return it.isPending() && now.Sub(it.since) >= stallTimeout &&
		(it.state == downloading || r.downloads > 0 && now.Sub(r.progressAt) >= stallTimeout)
}

// tick applies the timeouts, and starts the downloads that had to wait for them or for the rate limit. It reports whether
// the cache is still in use.
func (r *Reader) tick() bool {
	r.mu.Lock()
	defer r.unlockAndWake()
	now := r.o.Clock.Now()
	for id, h := range r.histories {
		for _, p := range slices.Backward(h.positions) {
			r.agePosition(p, now)
		}
		for _, it := range slices.Backward(h.items) {
			if it.hasExpired(now) {
				r.remove(it)
			}
		}
		if len(h.items) == 0 && len(h.positions) == 0 && !h.hasFailed(now) {
			delete(r.histories, id)
		}
	}
	for i := range r.queues {
		r.queues[i] = slices.DeleteFunc(r.queues[i], func(it *item) bool { return it.state == removed })
	}
	r.startQueued(now)
	return len(r.histories) > 0
}

func (it *item) hasExpired(now time.Time) bool {
	if it.err != nil {
		return now.Sub(it.since) >= retryDelay(it.err)
	}
	return it.isReady() && len(it.holds) == 0 && now.Sub(it.usedAt) >= keepFor
}
