package groupsvc

import (
	"context"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// Wait calls `begin` with a waiter that expects one arrival, and blocks until the waiter is notified or ctx is
// done.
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

// Await makes one coordinator call and blocks until the outcome is known. If ctx is done first, the outcome's code
// is ErrRequestTimedOut, and the call may still take effect.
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
