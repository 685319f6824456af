package txncoord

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

// Start begins the work, until Close.
func (c *Coordinator) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	c.stop = cancel
	c.host.Start()
	c.group.Go(func() { c.sender.run(ctx) })
	c.group.Go(func() { c.inspector.run(ctx) })
	c.group.Go(func() { c.followSettings(ctx) })
}

// followSettings tells the machines of a new expiry. One that is loading hears of it in the next round.
func (c *Coordinator) followSettings(ctx context.Context) {
	for clock.Wait(ctx, c.o.Clock, inspectEvery, c.reconciled) {
		for _, s := range c.host.Shards() {
			idle := c.o.Broker.Settings().Transactions.IDExpiration
			s.Tell(func(m *txn.Machine, now kafka.Timestamp) txn.Effects { return m.ExpireAfter(now, idle) })
		}
	}
}

func (in *Inspector) run(ctx context.Context) {
	o := &in.c.o
	var calmAt time.Time
	for pause := inspectEvery; clock.Wait(ctx, o.Clock, pause, in.kick); {
		if count := countRecoveries(o.Image()); in.recoveries.Swap(count) != count {
			calmAt = o.Clock.Now().Add(hurryFor)
		}
		if o.Clock.Now().Before(calmAt) {
			pause = hurryEvery
			in.inspect(ctx, 0)
		} else {
			pause = inspectEvery
			in.inspect(ctx, inspectAfter)
		}
	}
}

// Close ends the work. Whoever waits is told to find the coordinator again, and the next coordinators send the markers.
func (c *Coordinator) Close() {
	if c.stop == nil {
		return
	}
	c.stop()
	c.group.Wait()
	c.host.Close()
}

// run gives each request a goroutine. The outbox bounds how many there are.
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

// askAll asks brokers side by side. A response is nil where none has come.
func (c *Coordinator) askAll(ctx context.Context, brokers []kafka.BrokerID,
	q *wire.FindTransactionsRequest) []*wire.FindTransactionsResponse {
	responses := make([]*wire.FindTransactionsResponse, len(brokers))
	var group sync.WaitGroup
	for i, to := range brokers {
		group.Go(func() { responses[i] = ask[*wire.FindTransactionsResponse](ctx, c, to, peer.Overdue, q) })
	}
	group.Wait()
	return responses
}
