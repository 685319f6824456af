package txnsvc

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Start runs the coordinator in the background until Close is called.
func (c *Coordinator) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	c.stop = cancel
	c.host.Start()
	c.group.Go(func() { c.sender.run(ctx) })
	c.group.Go(func() { c.inspector.run(ctx) })
	c.group.Go(func() { c.followSettings(ctx) })
}

// followSettings periodically passes the current transactional.id.expiration.ms to the state machines. A shard that
// is still loading gets the value in a later round.
func (c *Coordinator) followSettings(ctx context.Context) {
	for clock.Wait(ctx, c.o.Clock, inspectEvery, c.reconciled) {
		for _, s := range c.host.Shards() {
			idle := c.o.Broker.Settings().Transactions.IDExpiration
			s.Command(func(m *txn.Machine, now kafka.Timestamp) txn.Effects { return m.SetIDExpiration(now, idle) })
		}
	}
}

func (in *Inspector) run(ctx context.Context) {
	o := &in.c.o
	var calmAt time.Time
	for pause := inspectEvery; clock.Wait(ctx, o.Clock, pause, in.kick); {
		if count := countRecoveries(o.Image()); in.recoveries.Swap(count) != count {
			calmAt = o.Clock.Now().Add(afterLossPeriod)
		}
		if o.Clock.Now().Before(calmAt) {
			pause = afterLossInterval
			in.inspect(ctx, 0)
		} else {
			pause = inspectEvery
			in.inspect(ctx, inspectAfter)
		}
	}
}

// Close stops the coordinator. Waiting callers get NOT_COORDINATOR, and the next coordinators send the outstanding
// markers.
func (c *Coordinator) Close() {
	if c.stop == nil {
		return
	}
	c.stop()
	c.group.Wait()
	c.host.Close()
}

// run sends the outbox's marker requests until ctx is done, each on its own goroutine. The outbox limits the number
// of requests in flight.
func (s *sender) run(ctx context.Context) {
	t := s.c.o.Clock.NewTimer(idleWake)
	defer t.Stop()
	for ctx.Err() == nil {
		requests, confirmation, next := s.take()
		for _, r := range requests {
			s.c.group.Go(func() { s.send(ctx, r) })
		}
		if confirmation != nil {
			s.c.group.Go(func() { s.confirm(ctx, confirmation) })
		}
		t.Reset(next)
		select {
		case <-ctx.Done():
		case <-s.kick:
		case <-t.C():
		}
	}
}

// requestAll sends the request q to all the given brokers concurrently, and returns the responses in the same
// order. An entry is nil if that broker did not respond.
func (c *Coordinator) requestAll(ctx context.Context, brokers []kafka.BrokerID,
	q *wire.FindTransactionsRequest) []*wire.FindTransactionsResponse {
	responses := make([]*wire.FindTransactionsResponse, len(brokers))
	var group sync.WaitGroup
	for i, to := range brokers {
		group.Go(func() { responses[i] = requestBroker[*wire.FindTransactionsResponse](ctx, c, to, peer.Overdue, q) })
	}
	group.Wait()
	return responses
}
