package broker

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
)

// replacedReplicas decides, while a starting broker catches up with the metadata, whether replicas that were
// reassigned away during its downtime may be deleted. Such a replica is never compared with a leader, and may hold
// the only copy of some records if the other brokers were restored from backups.
//
// After an unclean shutdown, the replica is therefore deleted only if some broker process was in the ISR together
// with it and still is. Otherwise its directory is set aside.
type replacedReplicas struct {
	self kafka.BrokerID
	// complete is true if this broker's previous process shut down cleanly. The metadata of every broker that kept
	// running then includes that shutdown.
	complete bool
	peers    datadir.Peers
	// late lists, by partition, the replicas that joined the ISR after this broker had left it.
	late map[kafka.TopicIDPartition][]kafka.BrokerID
	// unverified holds the replaced replicas whose records are not known to exist on another broker. An entry stays
	// until the directory is set aside.
	unverified map[kafka.TopicIDPartition]bool
}

func newReplacedReplicas(o *Options) replacedReplicas {
	return replacedReplicas{self: o.Self, complete: o.LastRun.Complete, peers: o.LastPeers,
		late: map[kafka.TopicIDPartition][]kafka.BrokerID{}, unverified: map[kafka.TopicIDPartition]bool{}}
}

// note processes a metadata change of a partition that had a replica on this broker.
func (w *replacedReplicas) note(id kafka.TopicIDPartition, before, after meta.Partition, image *meta.Image) {
	delete(w.unverified, id)
	switch {
	case after.InSync(w.self):
		delete(w.late, id)
	case after.HasReplica(w.self):
		joined := slices.DeleteFunc(slices.Clone(after.ISR), before.InSync)
		w.late[id] = append(w.late[id], joined...)
	case !w.isSafeToDelete(id, before, image):
		w.unverified[id] = true
	}
}

func (w *replacedReplicas) isSafeToDelete(id kafka.TopicIDPartition, before meta.Partition, image *meta.Image) bool {
	hasRecords := func(peer kafka.BrokerID) bool {
		now := image.Broker(peer)
		switch {
		case now == nil || now.Fenced:
			return false
		// This broker was still in the ISR, so this was an ordinary reassignment that waited for the new replicas.
		case peer == w.self:
			return true
		}
		seen, known := w.peers[peer]
		return known && seen == now.Incarnation && !slices.Contains(w.late[id], peer)
	}
	return w.complete || slices.ContainsFunc(before.ISR, hasRecords)
}

// HasPendingSetAside reports whether the directory of a replaced replica still has to be set aside. While it
// returns true, the stored value of Options.LastPeers must not be overwritten.
func (b *Broker) HasPendingSetAside() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.mu.witnesses.unverified) > 0
}
