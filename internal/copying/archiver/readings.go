package archiver

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

const (
	// readFor is how long a call waits for its reading, and readSilence how long the whole store may be silent.
	readFor     = 2 * askLimit
	readSilence = 30 * time.Second
	// readingsMax bounds those that no call waits for, and readingKept is how long they wait for the next one.
	readingsMax = 16
	readingKept = 30 * time.Second
)

// readings are the calls that only read a store, and have outlasted their request. On a slow link, a verification that began
// anew with each request would never get on.
type readings struct {
	s *Service

	mu     sync.Mutex
	parked map[uint64]*reading // by their tickets
}

type reading struct {
	cancel context.CancelFunc
	done   chan struct{}
	answer archivecall.Answer // once it is done
	expiry clock.Timer        // while it is parked
}

// answer gives a ticket instead, if the reading is not through in time.
func (all *readings) answer(ctx context.Context, call archivecall.Call) archivecall.Answer {
	r := all.take(call.Ticket)
	if r == nil {
		r = all.start(ctx, call)
	}
	wait := readFor
	if call.Kind == archivecall.ReadHere {
		wait = errandWait
	}
	isAwaited := all.s.wait(ctx, wait, r.done)
	select {
	case <-r.done:
		return r.answer
	default:
	}
	a := archivecall.Answer{Error: objects.Errorf(archivecall.Waits, "the store is slow, and broker %d is still reading it", all.s.o.Self)}
	ticket := archivecall.Ticket{Broker: all.s.o.Self, Number: all.s.o.Env.Rand.Uint64() | 1}
	if isAwaited && all.park(ticket, r) {
		a.Ticket = ticket
	} else {
		r.cancel()
	}
	return a
}

func (all *readings) park(ticket archivecall.Ticket, r *reading) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.parked) == readingsMax {
		return false
	}
	all.parked[ticket.Number] = r
	r.expiry = all.s.o.Env.Clock.AfterFunc(readingKept, func() {
		if all.take(ticket) != nil {
			r.cancel()
		}
	})
	return true
}

// take is nil for a ticket that is not known here.
func (all *readings) take(ticket archivecall.Ticket) *reading {
	all.mu.Lock()
	defer all.mu.Unlock()
	r := all.parked[ticket.Number]
	if r != nil {
		delete(all.parked, ticket.Number)
		r.expiry.Stop()
	}
	return r
}

func (all *readings) cancelParked() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, r := range all.parked {
		r.expiry.Stop()
		r.cancel()
	}
	clear(all.parked)
}
