package console

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
)

const (
	// patience is how long a page waits for a newer value when it has an older one.
	patience = 200 * time.Millisecond
	// A value is loaded again after restFactor times the time that its load took, if that is later than it asks for, but
	// after restMax at the latest: a large cluster is asked less often.
	restFactor = 10
	restMax    = 5 * time.Second
	// A value that has been due for lateAfter marks its page as stale. After uselessAfter it is not shown at all.
	lateAfter    = 5 * time.Second
	uselessAfter = 30 * time.Second
	// An error is remembered for errorRest at most.
	errorRest  = time.Second
	entriesMax = 256
)

// cache is what was read for one seat.
type cache struct {
	ctx   context.Context
	clock clock.Clock

	mu      sync.Mutex
	entries map[string]*entry
}

type entry struct {
	last, next *loading // the newest that is done; the one under way. Either may be nil
	used       time.Time
}

// loading is one call of a load. Its other fields are set when done is closed.
type loading struct {
	began time.Time
	done  chan struct{}
	value any
	err   error
	due   time.Time
	// revision is that of the metadata from which the value follows, or unrelated.
	revision int64
}

// unrelated is the revision of a value that may change while the metadata does not.
const unrelated = math.MinInt64

// holdsAt reports whether another load would bring the same.
func (l *loading) holdsAt(revision int64) bool {
	return l.err == nil && revision != unrelated && revision == l.revision
}

// Cached is what load has returned for this user and address within the last every. One load of a key runs at a time.
// If it takes long, the value before it is returned, and the page shows that. Nobody may change the value.
//
// load may outlive the request: it uses its own context, and of the request only its clients and what is cached.
func Cached[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) (T, error) {
	return awaited(r, key, every, unrelated, load)
}

// CachedWhileUnchanged is Cached for a value that follows from the metadata of this broker alone, rules and settings
// included. It is not loaded again until that changes, and then no sooner than Cached would.
func CachedWhileUnchanged[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) (T, error) {
	return awaited(r, key, every, r.entry.Revision, load)
}

func awaited[T any](r *Request, key string, every time.Duration, revision int64, load func(ctx context.Context) (T, error)) (T, error) {
	got, next := r.seat.cache.get(keyOf[T](key), every, revision, func(ctx context.Context) (any, error) { return load(ctx) })
	if next != nil && (got == nil || got.err != nil) {
		<-next.done
		got = next
	}
	if got.holdsAt(revision) { // however old it is, it is not late
		value, _ := got.value.(T)
		return value, nil
	}
	return valueOf[T](r, got)
}

// ErrPending says that a value is still being loaded.
var ErrPending = errors.New("the answer is not there yet")

// CachedIfReady is Cached for a live page that can do without the value: instead of waiting, it returns ErrPending.
func CachedIfReady[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) (value T, err error) {
	got, _ := r.seat.cache.get(keyOf[T](key), every, unrelated, func(ctx context.Context) (any, error) { return load(ctx) })
	if got == nil {
		return value, ErrPending
	}
	return valueOf[T](r, got)
}

// keyOf keeps the keys of families apart.
func keyOf[T any](key string) string { return fmt.Sprintf("%T %s", (*T)(nil), key) }

func valueOf[T any](r *Request, got *loading) (T, error) {
	if now := r.seat.cache.clock.Now(); now.Sub(got.due) >= lateAfter {
		r.late.Store(int64(now.Sub(got.began)))
	}
	value, _ := got.value.(T) // it is nil after a panic
	return value, got.err
}

// get returns the best value that there is within patience, or else the load that will bring one.
func (c *cache) get(key string, every time.Duration, revision int64, load func(context.Context) (any, error)) (got, next *loading) {
	now := c.clock.Now()
	c.mu.Lock()
	e := c.entryLocked(key, now)
	last := e.last
	if last != nil && (now.Before(last.due) || last.holdsAt(revision)) {
		c.mu.Unlock()
		return last, nil
	}
	if e.next == nil {
		e.next = &loading{began: now, revision: revision, done: make(chan struct{})}
		go c.run(e, e.next, every, load)
	}
	next = e.next
	c.mu.Unlock()
	if last != nil && now.Sub(last.due) >= uselessAfter {
		last = nil
	}
	// The time counts from the start of the load, so that a frozen broker does not slow every request down.
	t := c.clock.NewTimer(patience - now.Sub(next.began))
	defer t.Stop()
	select {
	case <-next.done:
		return next, nil
	case <-t.C():
		return last, next
	}
}

// entryLocked makes room for a new key by dropping the one that was used longest ago.
func (c *cache) entryLocked(key string, now time.Time) *entry {
	if c.entries == nil {
		c.entries = map[string]*entry{}
	}
	if c.entries[key] == nil {
		oldest := ""
		for k, e := range c.entries {
			if oldest == "" || e.used.Before(c.entries[oldest].used) {
				oldest = k
			}
		}
		if len(c.entries) >= entriesMax || oldest != "" && now.Sub(c.entries[oldest].used) >= seatIdle {
			delete(c.entries, oldest)
		}
		c.entries[key] = &entry{}
	}
	c.entries[key].used = now
	return c.entries[key]
}

func (c *cache) run(e *entry, l *loading, every time.Duration, load func(context.Context) (any, error)) {
	defer func() {
		if fault := recover(); fault != nil { // a fault in a page must not end the broker
			l.err = fmt.Errorf("the console has a fault: %v", fault)
		}
		took := c.clock.Since(l.began)
		l.due = l.began.Add(max(every, took+min(restFactor*took, restMax)))
		if l.err != nil {
			l.due = l.began.Add(took + min(every, errorRest))
		}
		c.mu.Lock()
		e.last, e.next = l, nil
		c.mu.Unlock()
		close(l.done)
	}()
	ctx, cancel := context.WithTimeout(c.ctx, answerMax)
	defer cancel()
	l.value, l.err = load(ctx)
}

// forget drops every value, also those whose loads have begun.
func (c *cache) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries = nil
}
