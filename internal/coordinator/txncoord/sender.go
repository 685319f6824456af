package txncoord

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/delivery"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// confirmLimit bounds an attempt to make the metadata current. It outlasts an election of the controller.
const confirmLimit = 10 * time.Second

// sender carries out what the outbox decides.
type sender struct {
	c    *Coordinator
	kick chan struct{}

	mu struct {
		sync.Mutex
		outbox delivery.Outbox
	}
}

func newSender(c *Coordinator) *sender { return &sender{c: c, kick: make(chan struct{}, 1)} }

// add takes markers. It never waits.
func (s *sender) add(shard kafka.PartitionIndex, markers []txn.Marker) {
	s.mu.Lock()
	for _, m := range markers {
		s.mu.outbox.Add(shard, m)
	}
	s.mu.Unlock()
	s.poke()
}

func (s *sender) poke() { clock.Signal(s.kick) }

// idleWake is how often the sender looks although nothing rests.
const idleWake = time.Hour

// take returns what is to be done now, and when to look again.
func (s *sender) take() ([]*delivery.Request, *delivery.Confirmation, time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.c.host.Now()
	requests, confirmation := s.mu.outbox.Take(now, s.view())
	if at, ok := s.mu.outbox.Next(); ok {
		return requests, confirmation, time.Duration(at-now) * time.Millisecond
	}
	return requests, confirmation, idleWake
}

// send sends one request and waits for its answer.
func (s *sender) send(ctx context.Context, r *delivery.Request) {
	purpose := peer.Marker
	if r.Overdue {
		purpose = peer.Overdue
	}
	answer := ask[*wire.WriteMarkersResponse](ctx, s.c, r.Broker, purpose, &r.Body)
	s.mu.Lock()
	done := s.mu.outbox.Answered(s.c.host.Now(), r, answer)
	s.mu.Unlock()
	s.report(done)
}

// confirm finds out whether topics are gone, or only not known here yet.
func (s *sender) confirm(ctx context.Context, c *delivery.Confirmation) {
	ctx, cancel := context.WithTimeout(ctx, confirmLimit)
	defer cancel()
	var current delivery.View
	if s.c.host.AwaitCurrent(ctx) == nil {
		current = s.view()
	}
	s.mu.Lock()
	done := s.mu.outbox.Confirmed(s.c.host.Now(), c, current)
	s.mu.Unlock()
	s.report(done)
}

// report tells the machines of markers that are done. A later load of the shard has its own in the outbox, and waits
// for those: one that outlived its transaction could end the next one in version 1.
func (s *sender) report(done []delivery.Marker) {
	s.poke()
	for len(done) > 0 {
		first := done[0]
		var partitions []txn.Partition
		for len(done) > 0 && sameDecision(done[0], first) {
			partitions, done = append(partitions, done[0].Partition), done[1:]
		}
		if shard := s.c.host.Shard(first.Shard); shard != nil && shard.Load() == first.Load {
			shard.Tell(func(m *txn.Machine, now kafka.Timestamp) txn.Effects {
				return m.MarkerDone(now, first.TransactionalID, first.Transaction, partitions)
			})
		}
	}
}

func sameDecision(a, b delivery.Marker) bool {
	a.Partition = b.Partition
	return a == b
}

func (s *sender) view() delivery.View { return view{s.c, s.c.o.Image()} }

// view is a delivery.View.
type view struct {
	c     *Coordinator
	image *meta.Image
}

func (v view) Leader(id kafka.TopicIDPartition) (delivery.Leader, bool) {
	p, known := v.image.Partition(id)
	if !known {
		return delivery.Leader{}, false
	}
	return delivery.Leader{Broker: p.Leader, Epoch: p.LeaderEpoch}, true
}

func (v view) Coordinates(index kafka.PartitionIndex, epoch kafka.LeaderEpoch) bool {
	s := v.c.host.Shard(index)
	return s != nil && s.Epoch() == epoch
}
