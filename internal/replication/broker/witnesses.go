package broker

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
)

// witnesses decides, while a start catches up with the metadata, which of the replicas that were replaced meanwhile may be deleted.
// One that is never compared with a leader may be the only one with some record: the others may run on backups. So it goes only if
// a witness has its records, which is a process that was in the ISR with it and still is.
type witnesses struct {
	self kafka.BrokerID
	// complete: the last process here stopped in order, which is in the metadata of all who went on.
	complete bool
	peers    datadir.Peers
	// late are the replicas that joined an ISR after this broker had left it.
	late map[kafka.TopicIDPartition][]kafka.BrokerID
	// lacking are the replaced replicas without a witness, until their directories are set aside.
	lacking map[kafka.TopicIDPartition]bool
}

func newWitnesses(o *Options) witnesses {
	return witnesses{self: o.Self, complete: o.LastRun.Complete, peers: o.LastPeers,
		late: map[kafka.TopicIDPartition][]kafka.BrokerID{}, lacking: map[kafka.TopicIDPartition]bool{}}
}

// note takes a change of a partition that had a replica here.
func (w *witnesses) note(id kafka.TopicIDPartition, before, after meta.Partition, image *meta.Image) {
	delete(w.lacking, id)
	switch {
	case after.InSync(w.self):
		delete(w.late, id)
	case after.HasReplica(w.self):
		joined := slices.DeleteFunc(slices.Clone(after.ISR), before.InSync)
		w.late[id] = append(w.late[id], joined...)
	case !w.isVouchedFor(id, before, image):
		w.lacking[id] = true
	}
}

func (w *witnesses) isVouchedFor(id kafka.TopicIDPartition, before meta.Partition, image *meta.Image) bool {
	isWitness := func(peer kafka.BrokerID) bool {
		now := image.Broker(peer)
		switch {
		case now == nil || now.Fenced:
			return false
		case peer == w.self: // an ordinary move, which has waited for the new replicas
			return true
		}
		seen, known := w.peers[peer]
		return known && seen == now.Incarnation && !slices.Contains(w.late[id], peer)
	}
	return w.complete || slices.ContainsFunc(before.ISR, isWitness)
}

// HasUnwitnessed reports whether a directory still has to be set aside. Until then Options.LastPeers must stay as it is stored.
func (b *Broker) HasUnwitnessed() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.mu.witnesses.lacking) > 0
}
