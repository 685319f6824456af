package api

// StoreQueues, WriteLetters, MeasureQueues and ReserveWorker (keys 30019 to 30021, and 30024) are internal requests
// between share-partition leaders, share group coordinators and the leaders of dead letter topics. Package
// sharepartitionsvc handles them.

import (
	"bytes"
	"context"
	"time"

	"holdfast/internal/coordinator/sharepartitionsvc"
	"holdfast/internal/protocol/wire"
)

// pendingShareWrite is an internal share group request that waits briefly for a write to be committed.
type pendingShareWrite struct {
	request  Request
	response *sharepartitionsvc.Response
}

func (a *API) handleSharePeerRequest(r *Request, q wire.Request) Pending {
	measure, ok := q.(*wire.MeasureQueuesRequest)
	if !ok {
		return &pendingShareWrite{Request{Conn: r.Conn, Received: r.Received, Header: r.Header}, a.o.Dispatcher.Respond(q, r.Conn.Wake)}
	}
	for i := range measure.Queues { // Copy the states, because the request buffer is reused after Begin returns.
		measure.Queues[i].State = bytes.Clone(measure.Queues[i].State)
	}
	return later(r, shortWaitMax, func(ctx context.Context) wire.Message { return a.o.Dispatcher.MeasureHere(ctx, measure) })
}

// Finish implements Pending.
func (q *pendingShareWrite) Finish(expired bool) (*Reply, bool) {
	if !expired && !q.response.IsComplete() {
		return nil, false
	}
	return respond(&q.request, q.response.Finish()), true
}

// Deadline implements Pending.
func (q *pendingShareWrite) Deadline() time.Time {
	return q.request.Received.Add(sharepartitionsvc.RespondWithin)
}

// Abandon implements Pending.
func (q *pendingShareWrite) Abandon() { q.response.Finish() }

// Holds implements Pending.
func (q *pendingShareWrite) Holds() bool { return false }

// Idle implements Pending.
func (q *pendingShareWrite) Idle() bool { return false }
