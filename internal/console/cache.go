package console

import (
	"container/list"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
)

const (
	// refreshWait is how long a page waits for a reload before it uses the older cached value.
	refreshWait = 200 * time.Millisecond
	// After a load finishes, the next load of the value waits at least reloadFactor times the load's duration,
	// capped at reloadDelayMax, even if the caller asks for a shorter interval. A large cluster is therefore
	// queried less often.
	reloadFactor   = 10
	reloadDelayMax = 5 * time.Second
	// A page is marked as stale if it shows a value whose reload is overdue by staleAfter. A value that is overdue
	// by discardAfter is not shown at all.
	staleAfter   = 5 * time.Second
	discardAfter = 30 * time.Second
	// errorTTL is the longest time for which the error of a failed load is cached.
	errorTTL   = time.Second
	entriesMax = 256
)

// cache holds the values that were read from the cluster for one user and IP address.
type cache struct {
	ctx     context.Context
	clock   clock.Clock
	log     *slog.Logger
	budget  *budget
	entries map[digest]*entry // entries is guarded by budget.mu. Keys are hashed because they may contain names of any length.
}

type entry struct {
	last, next *cacheLoad // last is the newest finished load, and next is the load in progress. Either may be nil.
	used       time.Time
	lruElement *list.Element // lruElement is the entry's element in budget.lru. It is set while last is not nil.
}

// cacheLoad is one call of a load function. Its result fields are valid once done is closed.
type cacheLoad struct {
	began time.Time
	done  chan struct{}
	// started is closed when the load has acquired a concurrency slot or has failed to acquire one.
	started chan struct{}
	bytes   int
	value   any
	err     error
	due     time.Time
	// revision is the metadata revision from which the value was derived, or noRevision.
	revision int64
}

// cacheQuery describes a value that a page requests from the cache, and how to load the value.
type cacheQuery struct {
	key      digest
	slots    semaphore
	every    time.Duration
	maxWait  time.Duration
	revision int64
	load     func(context.Context) (any, error)
}

// newCacheQuery builds the query for a value of type T. Each type has its own key space and its own concurrency
// slots.
func newCacheQuery[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) cacheQuery {
	kind := fmt.Sprintf("%T", (*T)(nil))
	return cacheQuery{key: sha256.Sum256([]byte(kind + " " + key)), slots: r.state.cache.budget.slotsFor(kind), every: every,
		maxWait: refreshWait, revision: noRevision,
		load: func(ctx context.Context) (any, error) { return load(ops.WithPermissions(ctx, r.Allows)) }}
}

// noRevision is the revision of a cached value that can change without a change of the cluster metadata.
const noRevision = math.MinInt64

// isCurrentAt reports whether the load succeeded at the given metadata revision, so that a reload would return the
// same value.
func (l *cacheLoad) isCurrentAt(revision int64) bool {
	return l.err == nil && revision != noRevision && revision == l.revision
}

// Cached returns the result of `load`, cached per user, groups and IP address for the interval `every`. Only one load
// runs per key at a time. If a reload is slow, Cached returns the previous value, and the page is marked as stale once
// that value is long overdue. Callers must not modify the value.
//
// `load` may outlive the HTTP request. It must use the context passed to it, and may use the request only for its
// clients and for cached values of other types.
func Cached[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) (T, error) {
	return awaitValue[T](r, newCacheQuery(r, key, every, load))
}

// CachedWhileUnchanged is like Cached, for a value that depends only on this broker's metadata, including ACLs and
// settings. The value is reloaded only after the metadata has changed, and no sooner than Cached would reload it.
func CachedWhileUnchanged[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) (T, error) {
	q := newCacheQuery(r, key, every, load)
	q.revision = r.entry.Revision
	return awaitValue[T](r, q)
}

// cachedSmall is like Cached, for small values that every page needs. Its loads bypass the shared concurrency
// limit, so they never wait for another user's loads.
func cachedSmall[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) (T, error) {
	q := newCacheQuery(r, key, every, load)
	q.slots = make(semaphore, 1)
	return awaitValue[T](r, q)
}

func awaitValue[T any](r *Request, q cacheQuery) (none T, err error) {
	got, next := r.state.cache.get(q)
	if next != nil && (got == nil || got.err != nil) {
		t := r.state.cache.clock.NewTimer(slotWait)
		defer t.Stop()
		select {
		case <-next.started:
		case <-t.C():
			return none, errBusy
		}
		<-next.done
		got = next
	}
	if got.isCurrentAt(q.revision) { // The metadata is unchanged, so the value is not stale, whatever its age.
		value, _ := got.value.(T)
		return value, nil
	}
	return valueOf[T](r, got)
}

// ErrPending is returned while a value is still being loaded and no usable older value is cached.
var ErrPending = errors.New("the answer is not there yet")

// CachedIfReady is like Cached, for a live page that can be rendered without the value. If no value is available
// within refreshWait, it returns ErrPending.
func CachedIfReady[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) (value T, err error) {
	return CachedWithin(r, key, every, refreshWait, load)
}

// CachedWithin is like CachedIfReady, but waits up to `wait`, counted from the start of the load.
func CachedWithin[T any](r *Request, key string, every, wait time.Duration, load func(context.Context) (T, error)) (value T, err error) {
	q := newCacheQuery(r, key, every, load)
	q.maxWait = wait
	got, _ := r.state.cache.get(q)
	if got == nil {
		return value, ErrPending
	}
	return valueOf[T](r, got)
}

func valueOf[T any](r *Request, got *cacheLoad) (T, error) {
	if now := r.state.cache.clock.Now(); now.Sub(got.due) >= staleAfter {
		r.staleAge.Store(int64(now.Sub(got.began)))
	}
	value, _ := got.value.(T) // got.value is nil if the load panicked.
	return value, got.err
}

// get returns the newest usable result that is available within q.maxWait, or nil, and starts a reload if one is
// due. If a load is still running when get returns, `next` is that load.
func (c *cache) get(q cacheQuery) (got, next *cacheLoad) {
	now := c.clock.Now()
	c.budget.mu.Lock()
	e := c.entryLocked(q.key, now)
	last := e.last
	if last != nil {
		c.budget.lru.MoveToFront(e.lruElement)
	}
	if last != nil && (now.Before(last.due) || last.isCurrentAt(q.revision)) {
		c.budget.mu.Unlock()
		return last, nil
	}
	if e.next == nil {
		e.next = &cacheLoad{began: now, revision: q.revision, done: make(chan struct{}), started: make(chan struct{})}
		go c.run(e, e.next, q)
	}
	next = e.next
	c.budget.mu.Unlock()
	if last != nil && now.Sub(last.due) >= discardAfter {
		last = nil
	}
	// The wait counts from the start of the load, so that a hung broker does not delay every request.
	t := c.clock.NewTimer(q.maxWait - now.Sub(next.began))
	defer t.Stop()
	select {
	case <-next.done:
		return next, nil
	case <-t.C():
		return last, next
	}
}

// entryLocked returns the entry for a key, creating it if needed. Creating an entry evicts the least recently used
// entry if the cache is full or that entry has been unused for userIdleTimeout.
func (c *cache) entryLocked(key digest, now time.Time) *entry {
	if c.entries == nil {
		c.entries = map[digest]*entry{}
	}
	if c.entries[key] == nil {
		var oldest digest
		for k, e := range c.entries {
			if c.entries[oldest] == nil || e.used.Before(c.entries[oldest].used) {
				oldest = k
			}
		}
		if len(c.entries) >= entriesMax || len(c.entries) > 0 && now.Sub(c.entries[oldest].used) >= userIdleTimeout {
			c.budget.evictLocked(c.entries[oldest])
			delete(c.entries, oldest)
		}
		c.entries[key] = &entry{}
	}
	c.entries[key].used = now
	return c.entries[key]
}

func (c *cache) run(e *entry, l *cacheLoad, q cacheQuery) {
	defer close(l.done)
	l.err = recoverPanic(c.log, func() error { return c.load(l, q) })
	took := c.clock.Since(l.began)
	l.due = l.began.Add(max(q.every, took+min(reloadFactor*took, reloadDelayMax)))
	if l.err != nil {
		l.due = l.began.Add(took + min(q.every, errorTTL))
	}
	c.budget.mu.Lock()
	defer c.budget.mu.Unlock()
	e.next = nil
	if c.entries[q.key] == e && c.ctx.Err() == nil {
		c.budget.storeLocked(e, l)
	}
}

func (c *cache) load(l *cacheLoad, q cacheQuery) error {
	leave, err := q.slots.acquire(c.ctx, c.clock, loadSlotWait)
	close(l.started)
	if err != nil {
		return err
	}
	defer leave()
	ctx, cancel := context.WithTimeout(c.ctx, requestTimeout)
	defer cancel()
	l.value, err = q.load(ctx)
	l.bytes = estimateSize(l.value) + len(fmt.Sprint(err))
	return err
}

// clear drops all cached values. The results of loads that are in progress will not be cached either.
func (c *cache) clear() {
	c.budget.mu.Lock()
	defer c.budget.mu.Unlock()
	for _, e := range c.entries {
		c.budget.evictLocked(e)
	}
	c.entries = nil
}
