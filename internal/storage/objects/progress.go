package objects

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
)

const (
	// SilenceLimit is the time without any progress after which a call to the store fails. A call that makes
	// progress has no time limit.
	SilenceLimit = 2 * time.Minute
	// bufferedMax is the number of upload bytes that a connection's buffers can hold. rateMin is the lowest assumed
	// upload rate in bytes per second: 1 Mbit/s shared by eight uploads.
	bufferedMax = 4 << 20
	rateMin     = 1_000_000 / 8 / 8
)

// DrainTime returns how long the store may need to receive the buffered part of an upload of the given size. No
// progress is visible during that time.
func DrainTime(bytes int64) time.Duration {
	return time.Duration(min(bytes, bufferedMax)/rateMin) * time.Second
}

// progress records the time of the last progress, either of one call or of a whole store.
type progress struct {
	clock clock.Clock
	whole *progress // for a call, the progress of the whole store; otherwise nil

	mu sync.Mutex
	at time.Time
}

func newProgress(c clock.Clock, whole *progress) *progress {
	return &progress{clock: c, whole: whole, at: c.Now()}
}

func (p *progress) note() {
	p.mu.Lock()
	p.at = p.clock.Now()
	p.mu.Unlock()
	if p.whole != nil {
		p.whole.note()
	}
}

func (p *progress) silence() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.clock.Since(p.at)
}

type (
	progressKey    struct{}
	idleTimeoutKey struct{}
)

// ReportProgress tells the Guard that the store call with this context has made progress, which restarts the call's
// idle timeout.
func ReportProgress(ctx context.Context) {
	if p, is := ctx.Value(progressKey{}).(*progress); is {
		p.note()
	}
}

// WithIdleTimeout returns a context whose store calls fail once the whole store has made no progress for `timeout`.
// Unlike a deadline, this does not abort a call that is slow, or that is waiting for other slow calls.
func WithIdleTimeout(ctx context.Context, timeout time.Duration) context.Context {
	return context.WithValue(ctx, idleTimeoutKey{}, timeout)
}
