package broker

import (
	"errors"
	"sync"

	"holdfast/internal/replication/partition"
)

// failedReplicas holds the open replicas that have failed. It maps each *partition.Partition to whether its failure
// was logged.
type failedReplicas struct{ isLogged sync.Map }

func (f *failedReplicas) add(p *partition.Partition) { f.isLogged.LoadOrStore(p, false) }

// handOverFailed logs each failed replica once, and asks the controller to take it out of the ISR, so that another
// in-sync replica leads. It is called every second, which repeats a request that was lost.
func (b *Broker) handOverFailed() {
	for key := range b.failures.isLogged.Range {
		p, _ := key.(*partition.Partition)
		id, err := p.ID(), p.Failure()
		open, _ := b.ByID(id.TopicID, id.Partition)
		if err == nil || open != p {
			b.failures.isLogged.Delete(p)
			continue
		}
		if b.failures.isLogged.CompareAndSwap(p, false, true) {
			b.o.Log.Error("a replica has failed, and takes no records until the broker restarts",
				"topic", p.Topic(), "partition", id.Partition, "error", err)
		}
		// The ISR of outdated metadata may name replicas that lack acknowledged records, so none of them may take over.
		_, state, exists := b.stateOf(id)
		if exists && !errors.Is(err, partition.ErrMetadataOlder) {
			b.noteClosed(id, state, err)
		}
	}
}
