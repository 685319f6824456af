package quotasvc

import (
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/security/quota"
)

// Client is the throttling state of one connection. The zero value is not throttled. It is safe for concurrent use.
type Client struct {
	// OnDelay, if set before the first request, is told of each delay that a quota adds. It must not block.
	OnDelay func(time.Duration)

	muted atomic.Pointer[mute]
	// The cached result of the last quota lookup, because a connection's client id rarely changes.
	quotas atomic.Pointer[ClientQuotas]
}

// mute is a period during which the broker reads no requests from a throttled client.
type mute struct {
	until time.Time
	clock clock.Clock
}

// ForgetQuotas notes that no quota applies to the client any more.
func (c *Client) ForgetQuotas() {
	if c.quotas.Load() != nil {
		c.quotas.Store(nil)
	}
}

// LimitsTime reports whether the client's last request was subject to a request time quota.
func (c *Client) LimitsTime() bool {
	s := c.quotas.Load()
	return s != nil && s.limitsTime
}

// AddTime charges time that was spent outside a request's handler to the request time quota of the client's last
// request. As in Kafka, only the next request is throttled for it, because its response can tell the client.
func (c *Client) AddTime(spent time.Duration) {
	if s := c.quotas.Load(); s != nil && s.limitsTime {
		x := s.of[quota.RequestTime]
		x.account.Spend(percentSeconds(spent), x.Rate, s.meter.Clock.Now())
	}
}

// ThrottledFor returns the remaining time during which no request may be read from the client. Any goroutine may
// call it.
func (c *Client) ThrottledFor() time.Duration {
	if m := c.muted.Load(); m != nil {
		return max(0, m.until.Sub(m.clock.Now()))
	}
	return 0
}

// Throttle throttles the client for at least `wait` from now, and returns by how much that extends the current
// throttle.
func (c *Client) Throttle(by clock.Clock, wait time.Duration) (longer time.Duration) {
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
