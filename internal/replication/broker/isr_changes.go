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

// Proposals holds the ISR shrinks and expansions that leaders on this broker have requested and that the metadata
// does not show yet. Its methods decide what to send to the controller, but perform no I/O. The caller provides the
// locking.
type Proposals map[kafka.TopicIDPartition]*Proposal

// Proposal is one requested ISR change. It stays pending until the partition's metadata advances or the controller
// definitely rejects it. If a request gets no reply, the proposal is sent again. A later rejection then proves
// nothing, because the first request may have been applied.
type Proposal struct {
	Partition    *partition.Partition
	Change       isr.Proposal
	epoch        kafka.LeaderEpoch
	maybeApplied bool // maybeApplied is true if an unanswered request may have been applied, or may still be.
	done         bool // done is true if the controller has replied and the metadata will show the outcome.
}

// Add records an ISR change that a partition requests as the leader in the given epoch. The change replaces the
// partition's pending proposal, unless that proposal has a newer partition epoch.
func (s Proposals) Add(p *partition.Partition, epoch kafka.LeaderEpoch, change isr.Proposal) {
	if old := s[p.ID()]; old == nil || old.Change.PartitionEpoch <= change.PartitionEpoch {
		s[p.ID()] = &Proposal{Partition: p, Change: change, epoch: epoch}
	}
}

// Settle drops a partition's proposal once the metadata has a newer partition epoch or leader epoch. The ISR in
// that metadata is the outcome.
func (s Proposals) Settle(id kafka.TopicIDPartition, state meta.Partition) {
	if x := s[id]; x != nil && (x.Change.PartitionEpoch < state.PartitionEpoch || x.epoch < state.LeaderEpoch) {
		delete(s, id)
	}
}

// maxProposalsPerCommand is the maximum number of ISR changes in one AlterISR command.
const maxProposalsPerCommand = 1000

// Next returns the proposals to send to the controller in the next command, sorted by partition id.
func (s Proposals) Next() (list []*Proposal) {
	for _, x := range s {
		if !x.done {
			list = append(list, x)
		}
	}
	slices.SortFunc(list, func(x, y *Proposal) int { return compareIDs(x.Partition.ID(), y.Partition.ID()) })
	return list[:min(len(list), maxProposalsPerCommand)]
}

// AlterISRCommand builds the controller command that requests the listed ISR changes.
func AlterISRCommand(self kafka.BrokerID, epoch kafka.BrokerEpoch, list []*Proposal) controller.AlterISR {
	c := controller.AlterISR{Broker: self, Epoch: epoch}
	for _, x := range list {
		id := x.Partition.ID()
		change := controller.ISRChange{TopicID: id.TopicID, Partition: id.Partition, LeaderEpoch: x.epoch,
			PartitionEpoch: x.Change.PartitionEpoch}
		for _, m := range x.Change.ISR {
			change.ISR = append(change.ISR, controller.Member{ID: m.ID, Epoch: m.Epoch})
		}
		c.Changes = append(c.Changes, change)
	}
	return c
}

// NoteFailed records that the command with the listed proposals failed. Their outcome is then unknown, unless the
// controller rejected the command as a whole.
func (s Proposals) NoteFailed(list []*Proposal, err error) {
	var refusal *controller.Error
	if errors.As(err, &refusal) {
		return
	}
	for _, x := range list {
		x.maybeApplied = true
	}
}

// HandleResult processes the controller's result for one proposal. An accepted change takes effect only when this
// broker applies the metadata that contains it. If `refused` is true, the caller must notify the partition with
// Proposal.Refuse. If `again` is true, the proposal must be sent again.
func (s Proposals) HandleResult(x *Proposal, r controller.ISRResult) (refused, again bool) {
	current := s[x.Partition.ID()] == x
	refused = r.Refused() && !x.maybeApplied
	switch {
	case refused && current:
		delete(s, x.Partition.ID())
	case r.Code == kafka.ErrInvalidRequest, r.Code == kafka.ErrNotController:
		again = current // Retry, because the controller is behind or an earlier request may still be in flight.
	default: // The partition epoch has already advanced, or advances with this change.
		x.done = true
	}
	return refused, again
}

// Refuse notifies the partition that the controller has rejected its ISR change.
func (x *Proposal) Refuse() {
	x.Partition.ISRAnswered(isr.Answer{LeaderEpoch: x.Change.LeaderEpoch, Number: x.Change.Number, Refused: true})
}
