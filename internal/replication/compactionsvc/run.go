package compactionsvc

import (
	"context"
	"errors"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

// requestPollInterval is how often the cleaner replans while a requested compaction waits for its last records to
// be committed, or while a segment roll waits for the open file limit.
const requestPollInterval = 50 * time.Millisecond

// clockPollInterval is how often the cleaner checks whether the cluster time has become known.
const clockPollInterval = 250 * time.Millisecond

// Run compacts logs until ctx ends, and then waits for the interrupted rounds to stop.
func (c *Cleaner) Run(ctx context.Context) {
	var rounds sync.WaitGroup
	for wait := c.o.Settings().Backoff; clock.Wait(ctx, c.o.Env.Clock, wait, c.kick); {
		wait = c.o.Settings().Backoff
		if _, err := c.o.Confirmer().Now(); err != nil {
			wait = min(wait, clockPollInterval)
			continue
		}
		for _, e := range c.takeChanged() {
			if c.replan(e) {
				e.Changed(0)
				wait = min(wait, requestPollInterval)
			}
		}
		if c.rollWaiting() {
			wait = min(wait, requestPollInterval)
		}
		if c.stopped() == nil {
			for _, e := range c.takeDue() {
				rounds.Go(func() { c.clean(ctx, e) })
			}
		}
	}
	rounds.Wait()
}

// clean runs one compaction round for the replica and logs the outcome. It runs in its own goroutine.
func (c *Cleaner) clean(ctx context.Context, e *entry) {
	c.mu.Lock()
	job := c.job(e.requested)
	c.mu.Unlock()
	turns := cpuYielder{clock: c.o.Env.Clock, appended: c.o.Disk.Appended, began: c.o.Env.Clock.Now()}
	job.Throttle = func(bytes int) error {
		turns.yield(ctx)
		return c.throttle(ctx, bytes)
	}
	job.Confirm = func(at kafka.Timestamp) (permit.Confirmed, error) { return c.awaitConfirmed(ctx, e, at) }
	r, err := Begin(e.p, job)
	for done := r == nil; !done && err == nil; {
		done, err = r.Step()
	}
	logger := c.o.Log.With("topic", e.p.Topic(), "partition", e.p.ID().Partition)
	_, mismatch := errors.AsType[*compaction.MismatchError](err)
	_, held := e.p.Cleanable(job.Settings.ReplicaWait)
	// A concurrent change to the log can cause any error, so such errors count as an interruption and not as a
	// failure.
	interrupted := err != nil && (r != nil && r.IsStale() || held != nil || ctx.Err() != nil ||
		errors.Is(err, log.ErrChanged) || errors.Is(err, log.ErrClosed) || errors.Is(err, ErrPaused) || errors.Is(err, ErrNotCompacted))
	switch {
	case interrupted:
		logger.Debug("compaction was interrupted", "cause", err)
	case mismatch:
		c.counts.failedReceipts.Add(1)
		logger.Error("a round of compaction was abandoned, and the log stays as it was; please report this", "error", err)
	case err != nil:
		c.counts.failedRounds.Add(1)
		logger.Warn("cannot compact a log; trying again", "error", err)
	case r != nil:
		s := r.Summary
		c.counts.add(s)
		logger.Info("log compacted", "reason", r.Why, "to", s.To, "bytes_before", s.Before, "bytes_after", s.After, "keys", s.Keys,
			"removed", s.Removed, "removed_tombstones", s.Reaped, "passes", r.Passes, "took", time.Duration(s.Millis)*time.Millisecond)
	}
	c.finishRound(e, err, interrupted)
}

// confirmPause is how long a compaction round waits before it retries a request to the controller.
const confirmPause = time.Second

// awaitConfirmed retries the confirmation request until a controller replies. The round waits because it has
// already read its keys, and no other round could proceed without a controller either.
func (c *Cleaner) awaitConfirmed(ctx context.Context, e *entry, at kafka.Timestamp) (permit.Confirmed, error) {
	for first := true; ; first = false {
		confirmed, err := c.o.Confirmer().Confirm(ctx, at)
		if err == nil || ctx.Err() != nil {
			return confirmed, err
		}
		if first {
			c.o.Log.Warn("compaction waits", "topic", e.p.Topic(), "partition", e.p.ID().Partition, "error", err)
		}
		if !clock.Wait(ctx, c.o.Env.Clock, confirmPause, nil) {
			return permit.Confirmed{}, ctx.Err()
		}
	}
}

// throttleBurst is how much unused time the compaction throttle accumulates. throttleStep is the step in which a
// round waits, so that it notices changed settings.
const (
	throttleBurst = 100 * time.Millisecond
	throttleStep  = time.Second
)

// throttle blocks until the compaction I/O rate limit allows the given number of bytes.
func (c *Cleaner) throttle(ctx context.Context, bytes int) error {
	c.counts.bytes.Add(int64(bytes))
	for left := float64(bytes); ; {
		if err := c.stopped(); err != nil {
			return err
		}
		if left <= 0 || ctx.Err() != nil {
			return ctx.Err()
		}
		rate, now := c.o.Settings().BytesPerSecond, c.o.Env.Clock.Now()
		step := min(left, rate*throttleStep.Seconds())
		c.mu.Lock()
		if oldest := now.Add(-throttleBurst); c.mu.paid.Before(oldest) {
			c.mu.paid = oldest
		}
		c.mu.paid = c.mu.paid.Add(time.Duration(step / rate * float64(time.Second)))
		wait := c.mu.paid.Sub(now)
		c.mu.Unlock()
		if left -= step; wait > 0 {
			clock.Wait(ctx, c.o.Env.Clock, wait, nil)
		}
	}
}
