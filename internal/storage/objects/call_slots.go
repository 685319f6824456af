package objects

import (
	"sync"
	"time"

	"holdfast/internal/platform/clock"
)

const (
	// CallsMax is the maximum number of concurrent calls that a Guard makes to its store, not counting hung reads
	// that the caller has abandoned.
	CallsMax = 24
	// stuckMax is the maximum number of hung reads that have given up their call slots. Each hung read still
	// occupies an OS thread.
	stuckMax = 1000
	// A hung read is not repeated for the duration stuckFor. A caller that requests the same read during that time
	// waits up to stuckWait for the hung read to end.
	stuckFor  = 5 * time.Minute
	stuckWait = 10 * time.Second
)

// callSlots limits the concurrent calls to a store. A hung write keeps its slot, because it holds its bytes in
// memory. A hung read gives up its slot, because a file system that has lost one file may let every read of that
// file hang forever.
type callSlots struct {
	clock clock.Clock
	free  chan struct{}

	mu         sync.Mutex
	stuckCount int
	lastStuck  map[call]*callSlot
}

func newCallSlots(c clock.Clock) *callSlots {
	p := &callSlots{clock: c, free: make(chan struct{}, CallsMax), lastStuck: map[call]*callSlot{}}
	for range CallsMax {
		p.free <- struct{}{}
	}
	return p
}

// stuck returns nil unless an identical call was recently abandoned and is still running. In that case it returns a
// channel that is closed when the abandoned call ends.
func (p *callSlots) stuck(c call) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := p.lastStuck[c]; last != nil && p.clock.Since(last.stuckAt) < stuckFor {
		return last.ended
	}
	return nil
}

// callSlot is the slot of one call to the store. The mutex of callSlots guards its state.
type callSlot struct {
	of       *callSlots
	call     call
	ended    chan struct{}
	hasEnded bool
	stuckAt  time.Time // when the call gave up its slot, or zero while it holds the slot
}

// abandon records that the caller has stopped waiting for the call. A read gives up its slot at this point.
func (p *callSlot) abandon() {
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

// release records that the call has returned from the store, and frees the slot if the call still holds it.
func (p *callSlot) release() {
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
