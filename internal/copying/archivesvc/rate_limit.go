package archivesvc

import (
	"context"
	"math"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

// rateLimit admits calls in the order of their arrival. Each call waits until the rate has covered the cost of the
// earlier ones. It is safe for concurrent use.
type rateLimit struct {
	clock     clock.Clock
	perSecond func() int64 // Below 1, there is no limit.

	turn chan struct{} // turn is held by the first waiting call, and guards the following fields.
	owed float64       // owed is the cost that was not covered at the time `at`.
	at   time.Time
}

func newRateLimit(c clock.Clock, perSecond func() int64) *rateLimit {
	return &rateLimit{clock: c, perSecond: perSecond, turn: make(chan struct{}, 1)}
}

// admit waits until a call with the given cost may begin. A changed rate also applies to calls that already wait.
func (l *rateLimit) admit(ctx context.Context, cost float64) error {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for {
		rate, now := float64(l.perSecond()), l.clock.Now()
		if rate < 1 {
			return nil
		}
		l.owed, l.at = max(0, l.owed-rate*max(0, now.Sub(l.at).Seconds())), now
		wait := time.Duration(min(l.owed/rate, pollInterval.Seconds()) * float64(time.Second))
		if wait < time.Millisecond { // A timer would oversleep, so the next call takes over this wait.
			l.owed += cost
			return nil
		}
		if !clock.Wait(ctx, l.clock, wait, nil) {
			return ctx.Err()
		}
	}
}

// awaitedRate returns the rate if it is limited and a call is waiting, and otherwise 0.
func (l *rateLimit) awaitedRate() int64 {
	if rate := l.perSecond(); len(l.turn) > 0 && rate > 0 && rate < math.MaxInt64 {
		return rate
	}
	return 0
}

// limitedUploads is a store whose writes keep to a limit in bytes per second.
type limitedUploads struct {
	objects.Store
	limit *rateLimit
	sends func(bytes int) // sends is called when a write begins.
}

func (s limitedUploads) Put(ctx context.Context, name string, content []byte) error {
	if err := s.limit.admit(ctx, float64(len(content))); err != nil {
		return err
	}
	s.sends(len(content))
	return s.Store.Put(ctx, name, content)
}
