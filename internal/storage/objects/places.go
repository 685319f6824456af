package objects

import (
	"sync"
	"time"

	"holdfast/internal/platform/clock"
)

const (
	// CallsMax is how many calls a Guard lets into its store at once.
	CallsMax = 24
	// stuckMax bounds the reads that hang and have given up their places. Each keeps a thread.
	stuckMax = 1000
	// The same read is not made again for stuckFor. Whoever wants it meanwhile waits for stuckWait whether the first one ends.
	stuckFor  = 5 * time.Minute
	stuckWait = 10 * time.Second
)

// places bounds the calls in a store. A write that hangs keeps its place, for it keeps its bytes in memory. A read gives it up:
// a file system may have lost a single file, and let every read of that hang for good.
type places struct {
	clock clock.Clock
	free  chan struct{}

	mu         sync.Mutex
	stuckCount int
	lastStuck  map[call]*place
}

func newPlaces(c clock.Clock) *places {
	p := &places{clock: c, free: make(chan struct{}, CallsMax), lastStuck: map[call]*place{}}
	for range CallsMax {
		p.free <- struct{}{}
	}
	return p
}

// stuck is nil unless the same call has lately been abandoned, and is still in the store. It is closed when that ends.
func (p *places) stuck(c call) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := p.lastStuck[c]; last != nil && p.clock.Since(last.stuckAt) < stuckFor {
		return last.ended
	}
	return nil
}

// place is that of one call. Its state is under the lock of all.
type place struct {
	of       *places
	call     call
	ended    chan struct{}
	hasEnded bool
	stuckAt  time.Time // zero while it has its place
}

// abandon notes that nobody waits for the call any more.
func (p *place) abandon() {
	all := p.of
	all.mu.Lock()
	defer all.mu.Unlock()
	if p.hasEnded || !p.call.onlyReads || all.stuckCount == stuckMax {
		return
	}
	p.stuckAt = all.clock.Now()
	all.lastStuck[p.call] = p
	all.stuckCount++
	all.free <- struct{}{}
}

// leave notes that the call has returned.
func (p *place) leave() {
	all := p.of
	all.mu.Lock()
	defer all.mu.Unlock()
	p.hasEnded = true
	close(p.ended)
	if p.stuckAt.IsZero() {
		all.free <- struct{}{}
		return
	}
	all.stuckCount--
	if all.lastStuck[p.call] == p {
		delete(all.lastStuck, p.call)
	}
}
