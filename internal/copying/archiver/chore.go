package archiver

import (
	"context"
	"errors"
	"sync"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/storage/objects"
)

// The pause of a chore that fails doubles from the first to the last, and is never longer than that between two sweeps.
const (
	choreFirst = 5 * time.Second
	choreLast  = time.Hour
)

// errNotNow puts a deletion off for a reason that passes, or that the status shows anyway.
var errNotNow = errors.New("nothing may be deleted now")

// chore is one kind of deletion: when it is tried again, and what the status says of it. It is safe for concurrent use.
type chore struct {
	s  *Service
	of archivecall.Chore

	mu         sync.Mutex
	left       int
	behindFrom time.Time
	trouble    *objects.Error
	failsFrom  time.Time
	triedAt    time.Time
	pause      time.Duration
}

// isDue reports whether its pause is over. A full store cannot wait for long.
func (c *chore) isDue() bool {
	limit := c.s.sweepEvery()
	if c.s.isFull() {
		limit = min(limit, sweepAgain)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.s.now().Sub(c.triedAt) >= min(c.pause, limit)
}

// noteLeft says how much is still to do.
func (c *chore) noteLeft(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.left == 0 {
		c.behindFrom = c.s.now()
	}
	c.left = n
}

// noteTry takes the first failure of a try, or nil. It logs a cause once, however often that is met.
func (c *chore) noteTry(ctx context.Context, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.triedAt = c.s.now()
	switch why := objects.ErrorOf(err); {
	case err == nil:
		c.trouble, c.pause = nil, 0
	case errors.Is(err, errNotNow) || ctx.Err() != nil:
		c.pause = max(c.pause, choreFirst)
	default:
		if c.trouble == nil {
			c.failsFrom = c.triedAt
		}
		if c.trouble == nil || c.trouble.Cause != why.Cause {
			c.s.o.Log.Warn("objects of the archive cannot be deleted, and stay until the next try", "of", c.of, "cause", why.Cause,
				"error", why.Text)
		}
		c.trouble, c.pause = why, min(max(2*c.pause, choreFirst), choreLast)
	}
}

// forget is for a chore that is done, or is no longer this broker's.
func (c *chore) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left, c.trouble, c.pause = 0, nil, 0
}

func (c *chore) fillStatus(w *archivecall.Work) {
	c.mu.Lock()
	defer c.mu.Unlock()
	d, now := archivecall.Deletion{Of: c.of, Left: c.left, Trouble: c.trouble}, c.s.now()
	if c.left > 0 {
		d.Behind = now.Sub(c.behindFrom)
	}
	if c.trouble != nil {
		d.Troubled = now.Sub(c.failsFrom)
	}
	if c.left > 0 || c.trouble != nil {
		w.Deletions = append(w.Deletions, d)
	}
}
