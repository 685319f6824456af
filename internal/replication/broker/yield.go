package broker

import (
	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
)

// Yield agrees to the controller's request to give up a leadership, and reports whether it did. Yield declines if
// the leader holds uncommitted records that were acknowledged under acks.policy=allow, since those could be lost.
// After agreeing, the leader acknowledges only committed records in that epoch. Yield never blocks.
func (b *Broker) Yield(l controller.Leadership) (yielded bool) {
	b.yielding.Lock()
	defer b.yielding.Unlock()
	if b.holdsWeakAcks(l) {
		return false
	}
	// Check again, because a weakly acknowledged write may have arrived since the first check.
	if b.yields.Add(l.ID, l.Epoch) && b.holdsWeakAcks(l) {
		b.yields.Withdraw(l.ID, l.Epoch)
		return false
	}
	return true
}

// EndWeakAcks prepares for a shutdown. Each partition that this broker leads and that has an unreachable replica
// stops acknowledging uncommitted records. EndWeakAcks returns those of the partitions that still hold such
// acknowledged records.
func (b *Broker) EndWeakAcks(image *meta.Image, broken reach.Broken) (holding []kafka.TopicPartition) {
	if len(broken.Of(b.o.Self)) == 0 {
		return nil
	}
	b.yielding.Lock()
	defer b.yielding.Unlock()
	for _, p := range b.Partitions() {
		state, exists := image.Partition(p.ID())
		if !exists || state.Leader != b.o.Self || len(broken.Unreached(b.o.Self, state.Replicas)) == 0 {
			continue
		}
		b.yields.Add(p.ID(), state.LeaderEpoch)
		if p.HoldsWeakAcks() {
			holding = append(holding, kafka.TopicPartition{Topic: p.Topic(), Partition: p.ID().Partition})
		}
	}
	return holding
}

func (b *Broker) holdsWeakAcks(l controller.Leadership) bool {
	p, _ := b.ByID(l.ID.TopicID, l.ID.Partition)
	return p != nil && p.HoldsWeakAcks()
}
