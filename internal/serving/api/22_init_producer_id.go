package api

// InitProducerId, key 22, versions 0 to 5.
//
//	2 flexible; 3 the epoch is bumped for a known producer (KIP-360)
//	4, 5 transaction versions
//
// Behaviours: ids come in blocks from the metadata log and are never handed out
// twice, whatever dies. A producer without transactions that asks with its old id
// gets a new one with epoch 0, as in Kafka.
//
// Deviations from Apache Kafka:
//   - Above producer.state.max.bytes a new producer gets COORDINATOR_LOAD_IN_PROGRESS, which every client retries. A transactional
//     id that exists is served.
//   - A request that fences a producer waits until its transaction is aborted, and gets
//     CONCURRENT_TRANSACTIONS only after a second.

import (
	"context"
	"errors"
	"sync"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// producerIDs hands out ids of the block that this broker holds.
type producerIDs struct {
	mu         sync.Mutex
	next, end  kafka.ProducerID
	refilling  chan struct{} // closed when the refill under way ends; nil when none is
	refillFail error
}

// take returns an id when the block has one.
func (p *producerIDs) take() (kafka.ProducerID, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.next >= p.end {
		return kafka.NoProducerID, false
	}
	p.next++
	return p.next - 1, true
}

func (a *API) initProducerID(r *Request) (*Reply, Pending) {
	q := wire.NewInitProducerIDRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	refuse := func(code kafka.ErrorCode) *wire.InitProducerIDResponse {
		a.fail(r)
		out := wire.NewInitProducerIDResponse()
		out.ErrorCode, out.ProducerEpoch = int16(code), -1
		return &out
	}
	switch {
	case q.TransactionalID != nil && *q.TransactionalID == "":
		return respond(r, refuse(kafka.ErrInvalidRequest)), nil
	case q.TransactionalID != nil:
		done := r.Conn.inOrder.line.beginInit(r)
		return newTxnCall(a, r).initProducer(&q, done)
	case !a.may(r.Conn, wire.KeyInitProducerID, "", ""):
		return respond(r, refuse(kafka.ErrClusterAuthorizationFailed)), nil
	case a.o.Broker.ProducerMemory().IsFull():
		return respond(r, refuse(kafka.ErrCoordinatorLoadInProgress)), nil
	}
	granted := func(id kafka.ProducerID) *wire.InitProducerIDResponse {
		out := wire.NewInitProducerIDResponse()
		out.ProducerID, out.ProducerEpoch = int64(id), 0
		return &out
	}
	if id, ok := a.producers.take(); ok {
		return respond(r, granted(id)), nil
	}
	return nil, a.later(r, commandWait, func(ctx context.Context) wire.Message {
		id, err := a.drawProducerID(ctx)
		if err != nil && !errors.Is(err, context.Canceled) { // else its client has gone, or the one whose request it shared
			a.o.Log.Warn("no producer ids", "client", r.Conn.Client, "error", err)
		}
		if err != nil {
			return refuse(kafka.ErrCoordinatorLoadInProgress) // retriable for every client
		}
		return granted(id)
	})
}

// initProducer gives a transactional id its next epoch, which fences the producer that had it. It closes done at the outcome.
func (c txnCall) initProducer(q *wire.InitProducerIDRequest, done chan<- struct{}) (*Reply, Pending) {
	answer := func(value any, code kafka.ErrorCode) wire.Message {
		close(done)
		if code == kafka.ErrNone {
			return value.(*wire.InitProducerIDResponse)
		}
		out := wire.NewInitProducerIDResponse()
		out.ErrorCode, out.ProducerEpoch = c.reportCode(*q.TransactionalID, code), -1
		return &out
	}
	if code := c.refusal(*q.TransactionalID); code != kafka.ErrNone {
		return c.now(answer(nil, code))
	}
	if isClosed(c.request.Conn.Gone) { // while it waited; its client may have asked again, and would be fenced
		return c.now(answer(nil, kafka.ErrCoordinatorNotAvailable))
	}
	from, who := c.client(), caller(c.request)
	from.ClientID, from.Host = who.ClientID, who.Host
	from.NoNewProducers = c.a.o.Broker.ProducerMemory().IsFull()
	return c.await(c.coordinator.InitProducerID(from, q), answer)
}

// drawProducerID returns an id that nobody has had. It may wait for the controller.
func (a *API) drawProducerID(ctx context.Context) (kafka.ProducerID, error) {
	for {
		if id, ok := a.producers.take(); ok {
			return id, nil
		}
		if err := a.refillProducerIDs(ctx); err != nil {
			return kafka.NoProducerID, err
		}
	}
}

// refillProducerIDs asks the controller for a block; concurrent callers share one
// request.
func (a *API) refillProducerIDs(ctx context.Context) error {
	p := &a.producers
	p.mu.Lock()
	if p.next < p.end {
		p.mu.Unlock()
		return nil
	}
	if wait := p.refilling; wait != nil {
		p.mu.Unlock()
		select {
		case <-wait:
			p.mu.Lock()
			defer p.mu.Unlock()
			return p.refillFail
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	done := make(chan struct{})
	p.refilling = done
	p.mu.Unlock()
	reply, err := a.o.Quorum.Submit(ctx, controller.AllocateProducerIDs{Broker: a.o.Self, Epoch: a.o.BrokerEpoch})
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		p.next, p.end = reply.ProducerIDs.First, reply.ProducerIDs.First+kafka.ProducerID(reply.ProducerIDs.Count)
	}
	p.refilling, p.refillFail = nil, err
	close(done)
	return err
}
