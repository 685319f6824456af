package broker

import (
	"context"
	"errors"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
)

// proposals are Proposals that several goroutines use, one of which asks the controller.
type proposals struct {
	kick chan struct{}
	mu   struct {
		sync.Mutex
		of Proposals
	}
}

// How proposals are sent.
const (
	proposalTimeout = 2 * time.Second
	proposalPause   = 100 * time.Millisecond
)

// with calls f, which does not wait, under the lock.
func (s *proposals) with(f func(Proposals)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(s.mu.of)
}

// propose takes a change of the ISR that a partition wants, instead of an earlier
// one. It never waits.
func (b *Broker) propose(p *partition.Partition, change isr.Proposal) {
	o := p.Offsets()
	if b.o.Controller == nil || !o.Leading {
		return
	}
	b.proposals.with(func(of Proposals) { of.Add(p, o.Epoch, change) })
	b.proposals.poke()
}

// poke has the goroutine that speaks with the controller look.
func (s *proposals) poke() { clock.Signal(s.kick) }

// drop forgets what a partition wants: it does not lead any more.
func (s *proposals) drop(id kafka.TopicIDPartition) {
	s.with(func(of Proposals) { delete(of, id) })
}

// settle drops a proposal that the metadata has overtaken.
func (s *proposals) settle(id kafka.TopicIDPartition, state meta.Partition) {
	s.with(func(of Proposals) { of.Settle(id, state) })
}

// sendProposals asks the controller for everything that is wanted. It reports whether
// something is to be sent again, after a pause.
func (b *Broker) sendProposals(ctx context.Context) (again bool) {
	var list []*Proposal
	b.proposals.with(func(of Proposals) {
		if list = of.Next(); len(of) == 0 { // a map keeps the room for all that it has ever held
			b.proposals.mu.of = Proposals{}
		}
	})
	if len(list) == 0 {
		return false
	}
	broker := b.o.Epoch()
	if broker < 0 || b.isolated.Load() { // what was decided would not be heard of, see assume
		return true
	}
	limited, cancel := context.WithTimeout(ctx, proposalTimeout)
	defer cancel()
	reply, err := b.o.Controller.Submit(limited, AlterISRCommand(b.o.Self, broker, list))
	if ctx.Err() != nil {
		return false
	}
	if err == nil && len(reply.ISR) != len(list) {
		err = errors.New("the answer has another number of partitions")
	}
	if err != nil {
		b.proposals.with(func(of Proposals) { of.NoteFailed(list, err) })
		b.o.Log.Warn("the in-sync replicas cannot be changed; trying again", "partitions", len(list), "error", err)
		return true
	}
	for i, x := range list {
		refused, resend, r := false, false, reply.ISR[i]
		b.proposals.with(func(of Proposals) { refused, resend = of.HandleResult(x, r) })
		if refused {
			b.o.Log.Info("a change of the in-sync replicas was refused", "topic", x.Partition.Topic(), "partition",
				x.Partition.ID().Partition, "code", r.Code, "reason", r.Message)
			x.Refuse()
		}
		again = again || resend
	}
	if len(list) == maxProposalsPerCommand { // the next ones need no pause
		b.proposals.poke()
	}
	return again
}
