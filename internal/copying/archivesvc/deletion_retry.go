package archivesvc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/storage/objects"
)

// The backoff after a failed deletion doubles from deleteBackoffMin up to deleteBackoffMax. The actual delay never
// exceeds the sweep interval.
const (
	deleteBackoffMin = 5 * time.Second
	deleteBackoffMax = time.Hour
)

// errNotNow postpones a deletion without reporting an error, because the reason is temporary or is already shown in
// the status.
var errNotNow = errors.New("nothing may be deleted now")

// deletionRetry tracks the backoff, the backlog and the last error of one kind of deletion from the archive. It is
// safe for concurrent use.
type deletionRetry struct {
	s    *Service
	kind archivecall.DeletionKind

	mu           sync.Mutex
	left         int
	behindSince  time.Time
	lastError    *objects.Error
	failingSince time.Time
	triedAt      time.Time
	backoff      time.Duration
}

// isDue reports whether the backoff has elapsed. While the store is full, the delay is at most auditRetryDelay.
func (c *deletionRetry) isDue() bool {
	c.mu.Lock()
	since, pause := c.s.now().Sub(c.triedAt), c.backoff
	c.mu.Unlock()
	return since >= min(pause, c.s.sweepEvery()) || since >= auditRetryDelay && c.s.isFull()
}

// setRemaining records how many items remain to be deleted.
func (c *deletionRetry) setRemaining(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.left == 0 {
		c.behindSince = c.s.now()
	}
	c.left = n
}

// recordAttempt updates the backoff after a deletion attempt. `err` is the attempt's first error, or nil. Repeated
// failures with the same cause are logged only once.
func (c *deletionRetry) recordAttempt(ctx context.Context, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.triedAt = c.s.now()
	switch why := objects.ErrorOf(err); {
	case err == nil:
		c.lastError, c.backoff = nil, 0
	case errors.Is(err, errNotNow) || ctx.Err() != nil:
		c.backoff = max(c.backoff, deleteBackoffMin)
	default:
		if c.lastError == nil {
			c.failingSince = c.triedAt
		}
		if c.lastError == nil || c.lastError.Cause != why.Cause {
			c.s.o.Log.Warn("objects of the archive cannot be deleted, and stay until the next try", "of", c.kind, "cause", why.Cause,
				"error", why.Text)
		}
		c.lastError, c.backoff = why, min(max(2*c.backoff, deleteBackoffMin), deleteBackoffMax)
	}
}

// reset clears the backlog, error and backoff. It is called when the deletion is complete or is not this broker's
// responsibility.
func (c *deletionRetry) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left, c.lastError, c.backoff = 0, nil, 0
}

func (c *deletionRetry) fillStatus(w *archivecall.BrokerStatus) {
	c.mu.Lock()
	defer c.mu.Unlock()
	d, now := archivecall.Deletion{Kind: c.kind, Left: c.left, Error: c.lastError}, c.s.now()
	if c.left > 0 {
		d.Behind = now.Sub(c.behindSince)
	}
	if c.lastError != nil {
		d.FailingFor = now.Sub(c.failingSince)
	}
	if c.left > 0 || c.lastError != nil {
		w.Deletions = append(w.Deletions, d)
	}
}

// failuresInARow is how many consecutive items may fail with what looks like a store outage before the remaining
// items are postponed.
const failuresInARow = 3

// abortError wraps an error that affects all items, so that processAll stops instead of trying the next item.
type abortError struct{ error }

func (e abortError) Unwrap() error { return e.error }

// processAll calls `do` for each item, and continues after failures of single items. It returns the first error and
// the remaining items. Untried items come before failed ones, so that the same failures cannot block the rest
// twice. Progress is reported to `c`, which may be nil.
func processAll[T any](todo []T, c *deletionRetry, do func(T) error) (left []T, first error) {
	var failed []T
	reportLeft := func() {
		if c != nil {
			c.setRemaining(len(todo) + len(failed))
		}
	}
	for inARow := 0; len(todo) > 0 && inARow < failuresInARow; todo = todo[1:] {
		reportLeft()
		err := do(todo[0])
		if _, isOfAll := errors.AsType[abortError](err); isOfAll || errors.Is(err, errNotNow) {
			first = cmp.Or(first, err)
			break
		}
		if inARow++; !mayBeStoreError(err) {
			inARow = 0
		}
		if err != nil {
			first, failed = cmp.Or(first, err), append(failed, todo[0])
		}
	}
	reportLeft()
	return slices.Concat(todo, failed), first
}

func mayBeStoreError(err error) bool {
	cause := objects.CauseOf(err)
	return objects.StopsDeletions(err) && !cause.IsDamage() && cause != archivecall.Refused
}
