package broker

import (
	"holdfast/internal/cluster/controller"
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

func (b *Broker) holdsWeakAcks(l controller.Leadership) bool {
	p, _ := b.ByID(l.ID.TopicID, l.ID.Partition)
	return p != nil && p.HoldsWeakAcks()
}
