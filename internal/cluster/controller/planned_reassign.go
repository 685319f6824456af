package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// StartReassignments is the command that starts the reassignments chosen by the automatic planner. Each
// reassignment is accepted or rejected independently.
type StartReassignments struct {
	Moves []PlannedReassignment `json:"Moves"`
	// At is the time at which the Bytes of the accepted reassignments are charged to the budget.
	At kafka.Timestamp `json:"At,omitzero"`
}

// PlannedReassignment gives a partition a new replica set, or reorders its replicas.
type PlannedReassignment struct {
	Of kafka.TopicIDPartition `json:"Of"`
	// Epoch is the partition epoch on which the plan was based. The reassignment is rejected if the epoch has
	// changed.
	Epoch kafka.PartitionEpoch `json:"Epoch"`
	// To is the target replica list, with the preferred leader first. Nil cancels the planner's reassignment in
	// progress.
	To       []kafka.BrokerID   `json:"To"`
	Cause    meta.ReassignCause `json:"Cause"`
	Narrowed bool               `json:"Narrowed"` // Narrowed is copied to meta.PartitionRecord.Narrowed.
	// Bytes is what the reassignment costs of the daily budget of continuous balancing. It is 0 for other causes.
	Bytes int64 `json:"Bytes,omitzero"`
}

func (c StartReassignments) decide(d *decision) (Reply, error) {
	var reply Reply
	var spent int64
	seen := map[kafka.TopicIDPartition]bool{}
	for _, m := range c.Moves {
		result := PartitionResult{TopicID: m.Of.TopicID, Partition: m.Of.Partition, Code: kafka.ErrInvalidUpdateVersion,
			Message: "the partition has changed since the plan was made"}
		if p, ok := d.image.Partition(m.Of); ok && p.PartitionEpoch == m.Epoch && !seen[m.Of] {
			t := d.image.TopicByID(m.Of.TopicID)
			result = resultOf(t, p, m.start(d.transition(t, p)))
		}
		if result.Code == kafka.ErrNone && m.Cause == meta.ReassignContinuous {
			spent += m.Bytes
		}
		seen[m.Of] = true
		reply.Partitions = append(reply.Partitions, result)
	}
	if spent > 0 {
		d.emit(d.image.BalanceSpendingWith(c.At, spent))
	}
	return reply, nil
}

func (m PlannedReassignment) start(x *transition) *Error {
	p := meta.Partition{PartitionRecord: x.old}
	if err := m.check(x.d, x.topic, p); err != nil {
		return err
	}
	x.next.Move, x.next.Narrowed = m.Cause, m.Narrowed
	if m.To == nil {
		return x.aim(originals(p), nil)
	}
	removing := inOrder(originals(p), func(id kafka.BrokerID) bool { return !slices.Contains(m.To, id) })
	if !p.IsReassigning() && len(removing) == 0 && p.InSync(m.To[0]) { // Only the replica order changes.
		x.lead(m.To[0])
	}
	return x.aim(slices.Concat(m.To, removing), removing)
}

// check validates a planned reassignment against the current metadata, which may be newer than the metadata that
// the planner saw.
func (m PlannedReassignment) check(d *decision, t *meta.Topic, p meta.Partition) *Error {
	const code = kafka.ErrInvalidReplicaAssignment
	switch {
	// The planner may override an operator's reassignment of a deleted topic, because the operator can no longer
	// cancel it.
	case p.IsReassigning() && p.Move == meta.NotPlanned && t.Deleted == nil:
		return refuse(code, "an operator is reassigning the partition")
	case p.Leader == kafka.NoBroker:
		return refuse(code, "the partition has no leader")
	case m.To == nil && !p.IsReassigning():
		return refuse(kafka.ErrNoReassignmentInProgress, "the partition is not being reassigned")
	case m.To == nil:
		return nil
	case len(m.To) != len(p.Target()), m.Cause == meta.NotPlanned, m.Cause > meta.ReassignContinuous:
		return refuse(code, "a planned reassignment keeps the replication factor, %d, and has a cause", len(p.Target()))
	}
	for _, id := range m.To {
		if !d.isLive(id) || !p.HasReplica(id) && d.image.DepartureOf(id).Stage != meta.Staying {
			return refuse(code, "broker %d is down, or takes no replicas", id)
		}
	}
	return d.checkAssignment(m.To, p.Replicas...)
}
