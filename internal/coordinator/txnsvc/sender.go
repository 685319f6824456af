package txnsvc

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/coordinator/txnmarker"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// confirmTimeout limits one attempt to bring the local metadata up to date. It is longer than a controller election
// takes.
const confirmTimeout = 10 * time.Second

// sender sends the WriteMarkers requests that the txnmarker.Outbox produces, and reports finished markers to the
// state machines.
type sender struct {
	c    *Coordinator
	kick chan struct{}

	mu struct {
		sync.Mutex
		outbox txnmarker.Outbox
	}
}

func newSender(c *Coordinator) *sender { return &sender{c: c, kick: make(chan struct{}, 1)} }

// add queues the markers of decided transactions for sending. It never blocks.
func (s *sender) add(shard kafka.PartitionIndex, markers []txn.Marker) {
	s.mu.Lock()
	for _, m := range markers {
		s.mu.outbox.Add(shard, m)
	}
	s.mu.Unlock()
	s.poke()
}

func (s *sender) poke() { clock.Signal(s.kick) }

// idleWake is how often the sender wakes up when no marker is waiting for a retry.
const idleWake = time.Hour

// take returns the marker requests to send now, a metadata confirmation to perform if one is needed, and the delay
// until the next retry is due.
func (s *sender) take() ([]*txnmarker.Request, *txnmarker.Confirmation, time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.c.host.Now()
	requests, confirmation := s.mu.outbox.Take(now, s.view())
	if at, ok := s.mu.outbox.Next(); ok {
		return requests, confirmation, time.Duration(at-now) * time.Millisecond
	}
	return requests, confirmation, idleWake
}

// send sends one WriteMarkers request, waits for the response, and passes the response to the outbox.
func (s *sender) send(ctx context.Context, r *txnmarker.Request) {
	purpose := peer.Marker
	if r.Overdue {
		purpose = peer.Overdue
	}
	answer := requestBroker[*wire.WriteMarkersResponse](ctx, s.c, r.Broker, purpose, &r.Body)
	s.mu.Lock()
	done := s.mu.outbox.Answered(s.c.host.Now(), r, answer)
	s.mu.Unlock()
	s.report(done)
}

// confirm brings the local metadata up to date, to find out whether the missing topics of some markers are deleted
// or just not known to this broker yet.
func (s *sender) confirm(ctx context.Context, c *txnmarker.Confirmation) {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	var current txnmarker.View
	if s.c.host.AwaitCurrent(ctx) == nil {
		current = s.view()
	}
	s.mu.Lock()
	done := s.mu.outbox.Confirmed(s.c.host.Now(), c, current)
	s.mu.Unlock()
	s.report(done)
}

// report calls MarkerDone for finished markers, but only on the load of the shard that emitted them. A later load
// has queued its own markers and must wait for those. Otherwise a marker could outlive its transaction and, in
// transaction version 1, end the next transaction.
func (s *sender) report(done []txnmarker.Marker) {
	s.poke()
	for len(done) > 0 {
		first := done[0]
		var partitions []txn.Partition
		for len(done) > 0 && sameDecision(done[0], first) {
			partitions, done = append(partitions, done[0].Partition), done[1:]
		}
		if shard := s.c.host.Shard(first.Shard); shard != nil && shard.Load() == first.Load {
			shard.Command(func(m *txn.Machine, now kafka.Timestamp) txn.Effects {
				return m.MarkerDone(now, first.TransactionalID, first.Transaction, partitions)
			})
		}
	}
}

func sameDecision(a, b txnmarker.Marker) bool {
	a.Partition = b.Partition
	return a == b
}

func (s *sender) view() txnmarker.View { return view{s.c, s.c.o.Image()} }

// view implements txnmarker.View for one metadata image.
type view struct {
	c     *Coordinator
	image *meta.Image
}

func (v view) Leader(id kafka.TopicIDPartition) (txnmarker.Leader, bool) {
	p, known := v.image.Partition(id)
	if !known {
		return txnmarker.Leader{}, false
	}
	return txnmarker.Leader{Broker: p.Leader, Epoch: p.LeaderEpoch}, true
}

func (v view) Coordinates(index kafka.PartitionIndex, epoch kafka.LeaderEpoch) bool {
	s := v.c.host.Shard(index)
	return s != nil && s.Epoch() == epoch
}
