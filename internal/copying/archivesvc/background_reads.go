package archivesvc

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

const (
	// readWait is how long a read-only call waits for its result before it returns a ticket. readSilence is how
	// long the whole store may be unresponsive before the read fails.
	readWait    = 2 * requestTimeout
	readSilence = 30 * time.Second
	// parkedMax limits the background reads that no call is waiting for. parkedTimeout is how long such a read
	// waits for the next call before it is cancelled.
	parkedMax     = 16
	parkedTimeout = 30 * time.Second
)

// backgroundReads keeps read-only calls running after their request has timed out, so that the next request can
// collect the result. On a slow network, a verification that restarted with each request would never make progress.
type backgroundReads struct {
	s *Service

	mu     sync.Mutex
	parked map[uint64]*backgroundRead // parked is keyed by ticket number.
}

type backgroundRead struct {
	cancel context.CancelFunc
	done   chan struct{}
	reply  archivecall.Reply // reply is valid once `done` is closed.
	expiry clock.Timer       // expiry cancels the read if no call collects it.
}

// handle starts or resumes a read-only call, and returns its reply. If the read does not finish in time, the reply
// has a ticket with which the caller can continue to wait.
func (all *backgroundReads) handle(ctx context.Context, call archivecall.Call) archivecall.Reply {
	r := all.take(call.Ticket)
	if r == nil {
		r = all.start(ctx, call)
	}
	wait := readWait
	if call.Kind == archivecall.ReadBack {
		wait = readBackWait
	}
	isAwaited := all.s.wait(ctx, wait, r.done)
	select {
	case <-r.done:
		return r.reply
	default:
	}
	a := archivecall.Reply{Error: objects.Errorf(archivecall.Retriable, "the store is slow, and broker %d is still reading it",
		all.s.o.Self)}
	ticket := archivecall.Ticket{Broker: all.s.o.Self, Number: all.s.o.Env.Rand.Uint64() | 1}
	if isAwaited && all.park(ticket, r) {
		a.Ticket = ticket
	} else {
		r.cancel()
	}
	return a
}

func (all *backgroundReads) park(ticket archivecall.Ticket, r *backgroundRead) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.parked) == parkedMax {
		return false
	}
	all.parked[ticket.Number] = r
	r.expiry = all.s.o.Env.Clock.AfterFunc(parkedTimeout, func() {
		if all.take(ticket) != nil {
			r.cancel()
		}
	})
	return true
}

// take removes and returns the parked read with the given ticket, or nil if the ticket is unknown.
func (all *backgroundReads) take(ticket archivecall.Ticket) *backgroundRead {
	all.mu.Lock()
	defer all.mu.Unlock()
	r := all.parked[ticket.Number]
	if r != nil {
		delete(all.parked, ticket.Number)
		r.expiry.Stop()
	}
	return r
}

func (all *backgroundReads) cancelParked() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, r := range all.parked {
		r.expiry.Stop()
		r.cancel()
	}
	clear(all.parked)
}
