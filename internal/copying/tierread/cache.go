package tierread

import (
	"math"
	"slices"
	"time"

	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// keepFor is how long downloaded records wait for their reader before they may be displaced, and how long any item
	// stays in the cache without being used.
	keepFor = 30 * time.Second
	// revisitWithin replaces keepFor once a reader has taken a part of the records and has not come back. Tools that show
	// the age of a group's next record read one batch of many partitions, and must not block the cache.
	revisitWithin = 5 * time.Second
	// stallTimeout is how long a reader waits without progress before it gets an error. The download continues.
	stallTimeout = 10 * time.Second
	// downloadsMax limits the running downloads. It leaves some of the store's objects.CallsMax to look-ups.
	downloadsMax = 20
	// itemsMax limits the items of one partition. Of those, at most servedMax have records that were already served, and
	// at most listsMax have lists.
	itemsMax, servedMax, listsMax = 1024, 24, 48
	// itemBytes and extentBytes estimate the memory of an item without its content, and of one extent in a list.
	itemBytes, extentBytes = 512, 200
)

// cache is the state that Reader.mu guards.
type cache struct {
	histories map[kafka.TopicIDPartition]*history
	queue     []*item // queue has the items that wait for their turn to be downloaded, oldest first.
	served    []*item // served has the items that may be displaced, oldest first. Some may have been removed.
	// used is the sum of the items' cost. reserved is the part of it for records that must not be displaced.
	used, reserved int
	downloads      int       // downloads counts the running downloads.
	progressAt     time.Time // progressAt is when a download last succeeded, or began while none was running.
	// allowance is how many bytes the rate limit allowed at allowanceAt. It is negative after a large download.
	allowance   float64
	allowanceAt time.Time
}

// history holds the items of one partition.
type history struct {
	id       kafka.TopicIDPartition
	items    []*item
	wake     func()
	failure  Failure
	loggedAt time.Time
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
	// done is closed when the download ends, stalls or is given up.
	done       chan struct{}
	isSignaled bool
	hasStalled bool // hasStalled is true once the readers were woken to get the error of a stall.
	// since is when the item entered its state, and usedAt is when a reader last needed the item.
	since, usedAt time.Time
	cost          int
	isAsked       bool // isAsked is false for an item that was only read ahead.
	isReserved    bool
	isBegun       bool // isBegun is true once some of the records were served.
	window        int  // window is how many downloads are read ahead of this item.

	parts   []archivestore.Extent
	batches batches
	err     error
	emptyTo kafka.Offset // No record lies between the item's last record and emptyTo.
}

func (it *item) isPending() bool { return it.state < finished }

func (it *item) isReady() bool { return it.state == finished && it.err == nil }

func (it *item) isServed() bool {
	return it.isReady() && it.Level == archivestore.LevelRecords && !it.isReserved
}

func (it *item) isList() bool { return it.isReady() && it.Level != archivestore.LevelRecords }

// signal closes the item's channel. The caller must wake the partition after unlocking.
func (it *item) signal() {
	if !it.isSignaled {
		it.isSignaled = true
		close(it.done)
	}
}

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

// startQueued starts queued downloads in their order, so that readers take turns when there is no room.
func (r *Reader) startQueued(now time.Time) {
	for len(r.queue) > 0 {
		if it := r.queue[0]; it.state == queued {
			if !r.admit(it.Extent, r.o.CacheBytes, now) {
				return
			}
			r.start(it, now)
		}
		r.queue[0], r.queue = nil, r.queue[1:]
	}
}

// admit reports whether the download of x may start now, and makes room for its records. The reserved records must
// stay within `most` bytes, except that a single download may have any size.
func (r *Reader) admit(x archivestore.Extent, most int, now time.Time) bool {
	if r.downloads >= downloadsMax || r.ctx.Err() != nil || r.refill(now) <= 0 {
		return false
	}
	if x.Level != archivestore.LevelRecords {
		return true
	}
	if r.reserved > 0 && r.reserved+x.Bytes > most {
		return false
	}
	for r.used+x.Bytes > r.o.CacheBytes && len(r.served) > 0 {
		r.remove(r.served[0])
		r.served[0], r.served = nil, r.served[1:]
	}
	// Lists may take at most a quarter of the cache away from the records.
	return r.used+x.Bytes <= r.o.CacheBytes || r.reserved == 0 || r.reserved+x.Bytes <= r.o.CacheBytes/4*3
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

// setCost sets the memory that an item uses, and whether the item is protected from being displaced.
func (r *Reader) setCost(it *item, cost int, isReserved bool) {
	if it.isReserved {
		r.reserved -= it.cost
	}
	if isReserved {
		r.reserved += cost
	}
	r.used += cost - it.cost
	it.cost, it.isReserved = cost, isReserved
}

// markServed allows an item to be displaced. Until then it serves other readers, and a reader that asks again.
// To make room, markServed may remove any served item of the partition except `keep`.
func (r *Reader) markServed(it, keep *item) {
	if it.isReserved {
		r.setCost(it, it.cost, false)
		r.served = append(r.served, it)
		r.trim(it.of, (*item).isServed, servedMax, keep)
	}
}

// trim removes the least recently used item of a kind if the partition has more than `most` of them. It keeps `keep`.
func (r *Reader) trim(h *history, isOfKind func(*item) bool, most int, keep *item) {
	var oldest *item
	for _, it := range h.items {
		if !isOfKind(it) {
			continue
		}
		if most--; it != keep && (oldest == nil || it.usedAt.Before(oldest.usedAt)) {
			oldest = it
		}
	}
	if most < 0 {
		r.remove(oldest)
	}
}

func (r *Reader) remove(it *item) {
	r.setCost(it, 0, false)
	it.state, it.parts, it.batches = removed, nil, batches{}
	it.signal()
	it.of.items = slices.DeleteFunc(it.of.items, func(x *item) bool { return x == it })
}

// isStalled reports whether a pending item has waited too long for the store. Waiting for room or for the rate limit
// is no failure.
func (r *Reader) isStalled(it *item, now time.Time) bool {
	return now.Sub(it.since) >= stallTimeout && (it.state == downloading || r.downloads > 0 && now.Sub(r.progressAt) >= stallTimeout)
}

// tick removes old items, wakes the readers of stalled items, and starts the downloads that the rate limit held back.
// It reports whether the cache is still in use.
func (r *Reader) tick() bool {
	var wake []func()
	r.mu.Lock()
	now := r.o.Clock.Now()
	for id, h := range r.histories {
		if r.age(h, now) {
			wake = append(wake, h.wake)
		}
		if len(h.items) == 0 && !h.hasFailed(now) {
			delete(r.histories, id)
		}
	}
	isRemoved := func(it *item) bool { return it.state == removed }
	r.served, r.queue = slices.DeleteFunc(r.served, isRemoved), slices.DeleteFunc(r.queue, isRemoved)
	r.startQueued(now)
	isInUse := len(r.histories) > 0
	r.mu.Unlock()
	for _, w := range wake {
		w()
	}
	return isInUse
}

// age applies the timeouts to a partition's items, and reports whether the partition's readers must be woken.
func (r *Reader) age(h *history, now time.Time) (mustWake bool) {
	for i := len(h.items) - 1; i >= 0; i-- {
		switch it := h.items[i]; {
		case it.err != nil && now.Sub(it.since) >= retryDelay(it.err), it.state != downloading && now.Sub(it.usedAt) >= keepFor:
			mustWake = mustWake || it.isPending() // A reader that is still there asks again.
			r.remove(it)
		case it.isPending() && r.isStalled(it, now):
			// Readers that come when the stall is over must be able to wait again.
			if !it.hasStalled {
				it.signal()
				it.done, it.isSignaled, it.hasStalled, mustWake = make(chan struct{}), false, true, true
			}
		case it.isPending():
			it.hasStalled = false
		case it.isReserved && (now.Sub(it.since) >= keepFor || it.isBegun && now.Sub(it.usedAt) >= revisitWithin):
			r.setCost(it, it.cost, false)
			r.served = append(r.served, it)
		}
	}
	return mustWake
}
