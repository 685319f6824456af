package broker

import (
	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
)

// Yield agrees to the end of a leadership, unless that would lose records which were acknowledged under acks.policy=allow. From
// then on none is acknowledged in it before it is committed. It never waits.
func (b *Broker) Yield(l controller.Leadership) (yielded bool) {
	b.yielding.Lock()
	defer b.yielding.Unlock()
	if b.holdsWeakAcks(l) {
		return false
	}
	if b.yields.Add(l.ID, l.Epoch) && b.holdsWeakAcks(l) { // one has come in between
		b.yields.Withdraw(l.ID, l.Epoch)
		return false
	}
	return true
}

// EndWeakAcks is for a broker that is about to stop. Wherever it leads beside a broken link, it acknowledges nothing more before
// it is committed. It lists the partitions in which it has done so before.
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
