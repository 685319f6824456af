package console

import (
	"container/list"
	"context"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
)

// These limits apply to all pages of a console together, regardless of the number of users.
const (
	// cachedBytesMax limits the total size of the cached values of all users.
	cachedBytesMax = 32 << 20
	// responseBytesMax limits the size of one broker response on Request.Conn. A fetch on that client requests at
	// most half this size.
	responseBytesMax = 32 << 20
	// concurrentLoads limits the concurrent cache loads per value type, and concurrentPages the concurrent requests
	// per HTTP route. The limits are separate for each type and route, because a hung broker can block some of them
	// for seconds.
	concurrentLoads, concurrentPages = 2, 8
	// slotWait is how long an HTTP request waits for a concurrency slot, and loadSlotWait how long a cache load
	// does. A load waits longer because its result can still serve a later request.
	slotWait, loadSlotWait = 10 * time.Second, 30 * time.Second
)

// budget enforces the memory and concurrency limits that the caches of all users share. The zero value is ready to
// use.
type budget struct {
	mu        sync.Mutex // mu also guards the entries of every cache that uses this budget.
	loadSlots map[string]semaphore
	lru       list.List // lru lists each *entry that holds a value, most recently used first.
	bytes     int
}

// slotsFor returns the semaphore that limits concurrent cache loads of the value type `kind`.
func (b *budget) slotsFor(kind string) semaphore {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.loadSlots == nil {
		b.loadSlots = map[string]semaphore{}
	}
	if b.loadSlots[kind] == nil {
		b.loadSlots[kind] = make(semaphore, concurrentLoads)
	}
	return b.loadSlots[kind]
}

// storeLocked stores a load's result in a cache entry, and evicts the least recently used values to stay within
// cachedBytesMax. The new value is stored even if it exceeds the limit, because a page that does not wait for loads
// would otherwise never receive it.
func (b *budget) storeLocked(e *entry, l *cacheLoad) {
	b.evictLocked(e)
	for b.lru.Len() > 0 && b.bytes+l.bytes > cachedBytesMax {
		b.evictLocked(b.lru.Back().Value.(*entry))
	}
	e.last, e.lruElement = l, b.lru.PushFront(e)
	b.bytes += l.bytes
}

func (b *budget) evictLocked(e *entry) {
	if e.last == nil {
		return
	}
	b.lru.Remove(e.lruElement)
	b.bytes -= e.last.bytes
	e.last, e.lruElement = nil, nil
}

// semaphore limits concurrency to the capacity of the channel. Waiters are admitted in order of arrival.
type semaphore chan struct{}

// acquire waits up to `wait` for a free slot and returns errBusy on timeout. The returned function releases the
// slot and may be called more than once.
func (l semaphore) acquire(ctx context.Context, c clock.Clock, wait time.Duration) (leave func(), err error) {
	t := c.NewTimer(wait)
	defer t.Stop()
	select {
	case l <- struct{}{}:
		return sync.OnceFunc(func() { <-l }), nil
	case <-t.C():
		return nil, errBusy
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
