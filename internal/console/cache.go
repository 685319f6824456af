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
	ctx     context.Context
	clock   clock.Clock
	log     *slog.Logger
	budget  *budget
	entries map[digest]*entry // guarded by budget.mu. A key may hold a name of any length
}

type entry struct {
	last, next *loading // the newest that is done; the one under way. Either may be nil
	used       time.Time
	place      *list.Element // in budget.kept, while there is a last
}

// loading is one call of a load. Its other fields are set when done is closed.
type loading struct {
	began time.Time
	done  chan struct{}
	// started is closed when it has had its turn, or has given up.
	started chan struct{}
	bytes   int
	value   any
	err     error
	due     time.Time
	// revision is that of the metadata from which the value follows, or unrelated.
	revision int64
}

// question is what a page asks of the cache.
type question struct {
	key      digest
	lane     lane
	every    time.Duration
	patience time.Duration
	revision int64
	load     func(context.Context) (any, error)
}

// questionOf keeps the keys and the turns of different types apart.
func questionOf[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) question {
	kind := fmt.Sprintf("%T", (*T)(nil))
	return question{key: sha256.Sum256([]byte(kind + " " + key)), lane: r.seat.cache.budget.laneOf(kind), every: every,
		patience: patience, revision: unrelated, load: func(ctx context.Context) (any, error) { return load(ctx) }}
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
// load may outlive the request: it uses its own context, and of the request only its clients and cached values of other types.
func Cached[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) (T, error) {
	return awaited[T](r, questionOf(r, key, every, load))
}

// CachedWhileUnchanged is Cached for a value that follows from the metadata of this broker alone, rules and settings
// included. It is not loaded again until that changes, and then no sooner than Cached would.
func CachedWhileUnchanged[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) (T, error) {
	q := questionOf(r, key, every, load)
	q.revision = r.entry.Revision
	return awaited[T](r, q)
}

// cachedSmall is Cached for what every page needs, and what does not grow with the data. It waits for no other seat.
func cachedSmall[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) (T, error) {
	q := questionOf(r, key, every, load)
	q.lane = make(lane, 1)
	return awaited[T](r, q)
}

func awaited[T any](r *Request, q question) (none T, err error) {
	got, next := r.seat.cache.get(q)
	if next != nil && (got == nil || got.err != nil) {
		t := r.seat.cache.clock.NewTimer(turnWait)
		defer t.Stop()
		select {
		case <-next.started:
		case <-t.C():
			return none, errBusy
		}
		<-next.done
		got = next
	}
	if got.holdsAt(q.revision) { // however old it is, it is not late
		value, _ := got.value.(T)
		return value, nil
	}
	return valueOf[T](r, got)
}

// ErrPending says that a value is still being loaded.
var ErrPending = errors.New("the answer is not there yet")

// CachedIfReady is Cached for a live page that can do without the value: instead of waiting, it returns ErrPending.
func CachedIfReady[T any](r *Request, key string, every time.Duration, load func(ctx context.Context) (T, error)) (value T, err error) {
	return CachedWithin(r, key, every, patience, load)
}

// CachedWithin is CachedIfReady for a value that is worth a longer wait, counted from the start of its load.
func CachedWithin[T any](r *Request, key string, every, wait time.Duration, load func(context.Context) (T, error)) (value T, err error) {
	q := questionOf(r, key, every, load)
	q.patience = wait
	got, _ := r.seat.cache.get(q)
	if got == nil {
		return value, ErrPending
	}
	return valueOf[T](r, got)
}

func valueOf[T any](r *Request, got *loading) (T, error) {
	if now := r.seat.cache.clock.Now(); now.Sub(got.due) >= lateAfter {
		r.late.Store(int64(now.Sub(got.began)))
	}
	value, _ := got.value.(T) // it is nil after a panic
	return value, got.err
}

// get returns the best value that there is within its patience, or else the load that will bring one.
func (c *cache) get(q question) (got, next *loading) {
	now := c.clock.Now()
	c.budget.mu.Lock()
	e := c.entryLocked(q.key, now)
	last := e.last
	if last != nil {
		c.budget.kept.MoveToFront(e.place)
	}
	if last != nil && (now.Before(last.due) || last.holdsAt(q.revision)) {
		c.budget.mu.Unlock()
		return last, nil
	}
	if e.next == nil {
		e.next = &loading{began: now, revision: q.revision, done: make(chan struct{}), started: make(chan struct{})}
		go c.run(e, e.next, q)
	}
	next = e.next
	c.budget.mu.Unlock()
	if last != nil && now.Sub(last.due) >= uselessAfter {
		last = nil
	}
	// The time counts from the start of the load, so that a frozen broker does not slow every request down.
	t := c.clock.NewTimer(q.patience - now.Sub(next.began))
	defer t.Stop()
	select {
	case <-next.done:
		return next, nil
	case <-t.C():
		return last, next
	}
}

// entryLocked makes room for a new key by dropping the one that was used longest ago.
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
		if len(c.entries) >= entriesMax || len(c.entries) > 0 && now.Sub(c.entries[oldest].used) >= seatIdle {
			c.budget.dropLocked(c.entries[oldest])
			delete(c.entries, oldest)
		}
		c.entries[key] = &entry{}
	}
	c.entries[key].used = now
	return c.entries[key]
}

func (c *cache) run(e *entry, l *loading, q question) {
	defer close(l.done)
	l.err = contained(c.log, func() error { return c.load(l, q) })
	took := c.clock.Since(l.began)
	l.due = l.began.Add(max(q.every, took+min(restFactor*took, restMax)))
	if l.err != nil {
		l.due = l.began.Add(took + min(q.every, errorRest))
	}
	c.budget.mu.Lock()
	defer c.budget.mu.Unlock()
	e.next = nil
	if c.entries[q.key] == e && c.ctx.Err() == nil {
		c.budget.keepLocked(e, l)
	}
}

func (c *cache) load(l *loading, q question) error {
	leave, err := q.lane.enter(c.ctx, c.clock, loadTurnWait)
	close(l.started)
	if err != nil {
		return err
	}
	defer leave()
	ctx, cancel := context.WithTimeout(c.ctx, answerMax)
	defer cancel()
	l.value, err = q.load(ctx)
	l.bytes = weigh(l.value) + len(fmt.Sprint(err))
	return err
}

// forget drops every value, also those whose loads have begun.
func (c *cache) forget() {
	c.budget.mu.Lock()
	defer c.budget.mu.Unlock()
	for _, e := range c.entries {
		c.budget.dropLocked(e)
	}
	c.entries = nil
}
