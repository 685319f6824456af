package broker

import (
	"errors"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
)

// Proposals are the changes of ISRs that partitions led here want and the metadata does not show
// yet. They decide what the controller is asked, and ask nobody. They have no lock.
type Proposals map[kafka.TopicIDPartition]*Proposal

// Proposal is one change. It stays until the metadata has moved on, or it was refused for certain.
// Of one that was sent and not answered nobody knows what became of it: it is sent again, and a
// refusal proves nothing then.
type Proposal struct {
	Of     *partition.Partition
	Change isr.Proposal
	epoch  kafka.LeaderEpoch
	doubt  bool // an attempt may have been carried out, or may yet be
	done   bool // answered: the metadata will show it
}

// Add takes a change that a partition wants, which leads in an epoch, instead of an earlier one.
func (s Proposals) Add(p *partition.Partition, epoch kafka.LeaderEpoch, change isr.Proposal) {
	if old := s[p.ID()]; old == nil || old.Change.PartitionEpoch <= change.PartitionEpoch {
		s[p.ID()] = &Proposal{Of: p, Change: change, epoch: epoch}
	}
}

// Settle drops a change that the metadata has overtaken. What it says is the outcome.
func (s Proposals) Settle(id kafka.TopicIDPartition, state meta.Partition) {
	if x := s[id]; x != nil && (x.Change.PartitionEpoch < state.PartitionEpoch || x.epoch < state.LeaderEpoch) {
		delete(s, id)
	}
}

// proposalsAtOnce is how many changes one command has.
const proposalsAtOnce = 1000

// Next lists what the controller is to be asked now, in the order of ids.
func (s Proposals) Next() (list []*Proposal) {
	for _, x := range s {
		if !x.done {
			list = append(list, x)
		}
	}
	slices.SortFunc(list, func(x, y *Proposal) int { return compareIDs(x.Of.ID(), y.Of.ID()) })
	return list[:min(len(list), proposalsAtOnce)]
}

// Command asks for the changes of a list.
func Command(self kafka.BrokerID, epoch kafka.BrokerEpoch, list []*Proposal) controller.AlterISR {
	c := controller.AlterISR{Broker: self, Epoch: epoch}
	for _, x := range list {
		id := x.Of.ID()
		change := controller.ISRChange{TopicID: id.TopicID, Partition: id.Partition, LeaderEpoch: x.epoch,
			PartitionEpoch: x.Change.PartitionEpoch}
		for _, m := range x.Change.ISR {
			change.ISR = append(change.ISR, controller.Member{ID: m.ID, Epoch: m.Epoch})
		}
		c.Changes = append(c.Changes, change)
	}
	return c
}

// Failed notes that nobody knows what became of the list, unless the command was refused as a
// whole.
func (s Proposals) Failed(list []*Proposal, err error) {
	var refusal *controller.Error
	if errors.As(err, &refusal) {
		return
	}
	for _, x := range list {
		x.doubt = true
	}
}

// Answered takes the answer to one change. What was done counts when the metadata that the
// answer names is applied here, never before. refused: the partition is to be told, by
// Proposal.Refuse. again: the change is to be sent again.
func (s Proposals) Answered(x *Proposal, r controller.ISRResult) (refused, again bool) {
	current := s[x.Of.ID()] == x
	refused = r.Refused() && !x.doubt
	switch {
	case refused && current:
		delete(s, x.Of.ID())
	case r.Code == kafka.ErrInvalidRequest, r.Code == kafka.ErrNotController:
		again = current // the controller is behind, or an earlier attempt may be on its way
	default: // the partition epoch has moved on, or does now
		x.done = true
	}
	return refused, again
}

// Refuse tells the partition that it does not get what it wants.
func (x *Proposal) Refuse() {
	x.Of.ISRAnswered(isr.Answer{LeaderEpoch: x.Change.LeaderEpoch, Number: x.Change.Number, Refused: true})
}
