package broker

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
)

// Standing is what a broker knows that the metadata does not say.
type Standing struct {
	Self kafka.BrokerID
	// Isolated: nothing was heard of the controller for a session, and others may lead by now.
	Isolated bool
	// Lost: the replica has lost records, and the controller may not have known when it chose.
	Lost bool
}

// Fetching is told which partitions follow whom. Neither method waits.
type Fetching interface {
	// Follow begins to fetch, or looks again after the partition was told to follow.
	Follow(p *partition.Partition, leader kafka.BrokerID)
	// Forget ends it.
	Forget(p *partition.Partition)
}

// Assume gives a partition the role that the metadata says.
func (s Standing) Assume(p *partition.Partition, state meta.Partition, image *meta.Image, fetching Fetching) {
	if len(state.ISR) == len(state.Replicas) {
		p.Tail().AllInSync()
	}
	switch leader := state.Leader; {
	case leader == kafka.NoBroker, leader == s.Self && s.Lost:
		fetching.Forget(p)
		p.Resign()
	case leader == s.Self:
		fetching.Forget(p)
		p.Lead(Leadership(state, image))
		p.Suspend(s.Isolated && (len(state.ISR)+len(state.ELR) > 1 || p.Proposes()))
	default:
		p.Follow(partition.Following{Epoch: state.LeaderEpoch, Leader: leader, PartitionEpoch: state.PartitionEpoch, Copies: len(state.ISR),
			InSync: state.InSync(s.Self), Electable: isElectable(state, s.Self), Surrender: surrender(state, s.Self),
			Paced: isPaced(state, s.Self), Demoted: image.IsDemoted(s.Self)})
		fetching.Follow(p, leader)
	}
}

// Leadership is how the metadata has a partition led.
func Leadership(state meta.Partition, image *meta.Image) partition.Leadership {
	t := partition.Leadership{Epoch: state.LeaderEpoch, PartitionEpoch: state.PartitionEpoch, Replicas: state.Replicas,
		ISR: state.ISR, ELR: state.ELR, Candidates: candidates(image, state), MinISR: state.MinISR, Demotion: demotion(image, state)}
	t.Forced = state.Forced.LostAt()
	if !state.IsReassigning() { // a move ends only when its target is in sync
		t.Unreached = image.BrokenLinks().Unreached(state.Leader, state.Replicas)
	}
	if topic := image.TopicByID(state.TopicID); topic != nil {
		t.IsMirror, t.FirstOwn = topic.Mirror.IsCopying(), topic.Mirror.FirstOwn(state.Index)
		t.IsClosed = topic.Mirror.IsClosed()
	}
	if t.Forced > 0 && !t.IsMirror {
		t.Forked, t.KeptTo = image.ForkedAt(state.PartitionRecord), state.Forced.Cut
	}
	return t
}

// isPaced is false below min ISR: writes wait for this copy.
func isPaced(state meta.Partition, self kafka.BrokerID) bool {
	return state.Move != meta.NoMove && slices.Contains(state.Adding, self) && !state.InSync(self) && len(state.ISR) >= state.MinISR
}

func isElectable(state meta.Partition, self kafka.BrokerID) bool {
	return state.InSync(self) || slices.Contains(state.ELR, self)
}

// surrender is what the last forced recovery lets a replica cut off. Who is in the ISR or
// the ELR has matched since, and gives up nothing: a log without a record could not tell.
func surrender(state meta.Partition, self kafka.BrokerID) isr.Surrender {
	if state.Forced == nil || isElectable(state, self) {
		return isr.Surrender{}
	}
	return isr.Surrender{Epoch: state.Forced.LeaderEpoch, Cut: state.Forced.Cut}
}

// candidates are the replicas that may be in the ISR. A leader that leaves is one as long as
// it leads: where it alone is in sync, it has to take others in before it can go.
func candidates(image *meta.Image, state meta.Partition) []isr.Candidate {
	list := make([]isr.Candidate, 0, len(state.Replicas))
	for _, id := range state.Replicas {
		if r := image.Broker(id); r.IsLive() || r != nil && !r.Fenced && id == state.Leader {
			list = append(list, isr.Candidate{ID: id, Epoch: r.Epoch})
		}
	}
	return list
}
