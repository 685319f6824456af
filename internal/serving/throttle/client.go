package throttle

import (
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
)

// Client is the state of one connection. The zero one has used nothing. It is safe for concurrent use.
type Client struct {
	muted  atomic.Pointer[mute]
	spends atomic.Pointer[Spending] // the last one: a client id hardly ever changes
}

// mute is a client's time of silence.
type mute struct {
	until time.Time
	clock clock.Clock
}

// Muted is for how long nothing more is to be read from the client. It may be called at any time.
func (c *Client) Muted() time.Duration {
	if m := c.muted.Load(); m != nil {
		return max(0, m.until.Sub(m.clock.Now()))
	}
	return 0
}

// Silence lets the client's silence last for at least so long, and returns by how much that is
// longer than before.
func (c *Client) Silence(by clock.Clock, wait time.Duration) (longer time.Duration) {
	if wait <= 0 {
		return 0
	}
	now := by.Now()
	next := &mute{until: now.Add(wait), clock: by}
	for {
		old := c.muted.Load()
		if old != nil && old.until.After(now) {
			wait = next.until.Sub(old.until)
		}
		if wait <= 0 {
			return 0
		}
		if c.muted.CompareAndSwap(old, next) {
			return wait
		}
	}
}
