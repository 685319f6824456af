package objects

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
)

const (
	// SilenceLimit ends a call of which nothing has moved for so long. One that moves may take as long as it likes.
	SilenceLimit = 2 * time.Minute
	// bufferedMax is what the buffers of a connection hide of an upload, and rateLeast its share of 1 Mbit/s beside seven others.
	bufferedMax = 4 << 20
	rateLeast   = 1_000_000 / 8 / 8
)

// Draining is how long a store may need for bytes that buffers have taken. Nothing is seen to move meanwhile.
func Draining(bytes int64) time.Duration {
	return time.Duration(min(bytes, bufferedMax)/rateLeast) * time.Second
}

// progress is when something has last moved, in one call or in a whole store.
type progress struct {
	clock clock.Clock
	whole *progress // of the store, for that of a call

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
	progressKey struct{}
	patienceKey struct{}
)

// Moved tells the Guard that a store has got on with the call of that context.
func Moved(ctx context.Context) {
	if p, is := ctx.Value(progressKey{}).(*progress); is {
		p.note()
	}
}

// Impatient has each call of the context give up once the whole store has been silent for so long. Unlike a deadline, it
// cuts no call that is slow, or that waits beside others which are.
func Impatient(ctx context.Context, patience time.Duration) context.Context {
	return context.WithValue(ctx, patienceKey{}, patience)
}
