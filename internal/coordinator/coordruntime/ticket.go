package coordruntime

import (
	"sync/atomic"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// Outcome is what became of a call: a code, or the value that the call asks for.
type Outcome struct {
	// Code is ErrNone when Value is set. Any other code is the host's own: the
	// machine did not answer, and the client should find its coordinator again.
	Code  kafka.ErrorCode
	Value any
}

// Ticket is one call. Its waiter is told once when the outcome is there. It is
// safe for concurrent use.
type Ticket struct {
	shard  interface{ abandon(*Ticket) } // nil when no shard ever heard of it
	id     effect.CallID
	waiter *purgatory.Waiter
	out    atomic.Pointer[Outcome]
}

// Refused is a ticket that is complete from the start.
func Refused(w *purgatory.Waiter, code kafka.ErrorCode) *Ticket {
	t := &Ticket{waiter: w}
	t.out.Store(&Outcome{Code: code})
	w.Arrive()
	return t
}

// Outcome is what became of the call; ok is false while it waits.
func (t *Ticket) Outcome() (o Outcome, ok bool) {
	p := t.out.Load()
	if p == nil {
		return Outcome{}, false
	}
	return *p, true
}

// Abandon gives the call up: nobody will look at its outcome. What it asked for
// happens all the same.
func (t *Ticket) Abandon() {
	if t.shard != nil && t.out.Load() == nil {
		t.shard.abandon(t)
	}
}

// done is a ticket whose outcome is known; complete tells its waiter.
type done struct {
	ticket  *Ticket
	outcome Outcome
}

func complete(list []done) {
	for i := range list {
		d := &list[i]
		if d.ticket.out.CompareAndSwap(nil, &d.outcome) {
			d.ticket.waiter.Arrive()
		}
	}
}
