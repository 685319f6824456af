package coord

import (
	"context"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// Wait calls begin with a waiter for one arrival, and returns when that has come or ctx has ended.
func Wait(ctx context.Context, begin func(*purgatory.Waiter)) {
	arrived := make(chan struct{})
	w := purgatory.New(1, func() { close(arrived) })
	begin(w)
	select {
	case <-arrived:
	case <-ctx.Done():
	}
	w.Finish()
}

// Await makes one call of the coordinator, and waits for its outcome. If ctx ends first, the code is ErrRequestTimedOut, and what
// the call has asked for may still happen.
func Await(ctx context.Context, call func(*purgatory.Waiter) *Ticket) Outcome {
	var ticket *Ticket
	Wait(ctx, func(w *purgatory.Waiter) { ticket = call(w) })
	outcome, done := ticket.Outcome()
	if !done {
		ticket.Abandon()
		return Outcome{Code: kafka.ErrRequestTimedOut}
	}
	return outcome
}
