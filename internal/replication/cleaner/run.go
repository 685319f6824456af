package cleaner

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

// awaitedEvery is how often the cleaner looks while somebody waits for a round that is not due yet,
// because the last records are not committed here, and while a segment waits for room to be closed.
const awaitedEvery = 50 * time.Millisecond

// timePause is how often the cleaner looks whether the time of the cluster is known.
const timePause = 250 * time.Millisecond

// Run compacts until ctx ends, and waits for the rounds that this interrupts.
func (c *Cleaner) Run(ctx context.Context) {
	var rounds sync.WaitGroup
	for wait := c.o.Settings().Backoff; clock.Wait(ctx, c.o.Env.Clock, wait, c.kick); {
		wait = c.o.Settings().Backoff
		stopped := c.stopped()
		if errors.Is(stopped, ErrNotAllowed) {
			c.forgetClosed()
			continue
		}
		if _, err := c.o.Confirmer().Now(); err != nil {
			wait = min(wait, timePause)
			continue
		}
		for _, e := range c.takeStirred() {
			if c.consider(e) {
				e.Changed(0)
				wait = min(wait, awaitedEvery)
			}
		}
		if c.rollWaiting() {
			wait = min(wait, awaitedEvery)
		}
		if stopped == nil {
			for _, e := range c.takeDue() {
				rounds.Go(func() { c.clean(ctx, e) })
			}
		}
	}
	rounds.Wait()
}

// forgetClosed is all that is done for the replicas while the feature level allows no compaction.
func (c *Cleaner) forgetClosed() {
	for _, e := range c.takeStirred() {
		if e.stirred.Store(false); !c.forget(e) {
			e.Changed(0)
		}
	}
}

// clean is the goroutine of one round.
func (c *Cleaner) clean(ctx context.Context, e *entry) {
	c.mu.Lock()
	job := c.job(e.asked)
	c.mu.Unlock()
	turns := turns{clock: c.o.Env.Clock, appended: c.o.Disk.Appended, began: c.o.Env.Clock.Now()}
	job.Pace = func(bytes int) error {
		turns.giveWay(ctx)
		return c.pace(ctx, bytes)
	}
	job.Confirm = func(at kafka.Timestamp) (permit.Confirmed, error) { return c.awaitConfirmed(ctx, e, at) }
	r, err := Begin(e.p, job)
	for done := r == nil; !done && err == nil; {
		done, err = r.Step()
	}
	say := c.o.Log.With("topic", e.p.Topic(), "partition", e.p.ID().Partition)
	_, mismatch := errors.AsType[*compaction.MismatchError](err)
	_, held := e.p.Cleanable(job.Settings.ReplicaWait)
	// What changed under a round may look like anything to it.
	interrupted := err != nil && (r != nil && r.IsStale() || held != nil || ctx.Err() != nil ||
		errors.Is(err, log.ErrChanged) || errors.Is(err, log.ErrClosed) || errors.Is(err, ErrPaused) || errors.Is(err, ErrNotCompacted))
	switch {
	case interrupted:
		say.Debug("compaction was interrupted", "cause", err)
	case mismatch:
		c.counts.failedReceipts.Add(1)
		say.Error("a round of compaction was abandoned, and the log stays as it was; please report this", "error", err)
	case err != nil:
		c.counts.failedRounds.Add(1)
		say.Warn("cannot compact a log; trying again", "error", err)
	case r != nil:
		s := r.Summary
		c.counts.add(s)
		say.Info("log compacted", "reason", r.Why, "to", s.To, "bytes_before", s.Before, "bytes_after", s.After, "keys", s.Keys,
			"removed", s.Removed, "removed_tombstones", s.Reaped, "passes", r.Passes, "took", time.Duration(s.Millis)*time.Millisecond)
	}
	c.ended(e, err, interrupted)
}

// confirmPause is how long a round waits before it asks the controller again.
const confirmPause = time.Second

// awaitConfirmed asks until a controller answers. No other round could go on without one, and this one has read its keys.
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

// paceBurst is how much unused time the throttle remembers, and paceStep how long a round waits
// before it looks at the settings again.
const (
	paceBurst = 100 * time.Millisecond
	paceStep  = time.Second
)

// pace waits until the throttle allows so many more bytes.
func (c *Cleaner) pace(ctx context.Context, bytes int) error {
	c.counts.bytes.Add(int64(bytes))
	for left := float64(bytes); ; {
		if err := c.stopped(); err != nil {
			return err
		}
		if left <= 0 || ctx.Err() != nil {
			return ctx.Err()
		}
		rate, now := c.o.Settings().BytesPerSecond, c.o.Env.Clock.Now()
		step := min(left, rate*paceStep.Seconds())
		c.mu.Lock()
		if oldest := now.Add(-paceBurst); c.mu.paid.Before(oldest) {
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
