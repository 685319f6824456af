package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// StartMoves carries out what the planner has chosen. Each move is decided by itself.
type StartMoves struct {
	Moves []Move
}

// Move gives a partition another target, or its replicas another order.
type Move struct {
	Of kafka.TopicIDPartition
	// Epoch is the state of the partition that was planned with. In any other, the move is refused.
	Epoch kafka.PartitionEpoch
	// To is the target, the preferred leader first. Nil cancels the planner's move that is under way.
	To       []kafka.BrokerID
	Cause    meta.MoveCause
	Narrowed bool // see meta.PartitionRecord
}

func (c StartMoves) decide(d *decision) (Reply, error) {
	if err := d.needLevel(meta.LevelMoves, "a planned move"); err != nil {
		return Reply{}, err
	}
	var reply Reply
	seen := map[kafka.TopicIDPartition]bool{}
	for _, m := range c.Moves {
		result := PartitionResult{TopicID: m.Of.TopicID, Partition: m.Of.Partition, Code: kafka.ErrInvalidUpdateVersion,
			Message: "the partition has changed since the plan was made"}
		if p, ok := d.image.Partition(m.Of); ok && p.PartitionEpoch == m.Epoch && !seen[m.Of] {
			t := d.image.TopicByID(m.Of.TopicID)
			result = resultOf(t, p, m.start(d.transition(t, p)))
		}
		seen[m.Of] = true
		reply.Partitions = append(reply.Partitions, result)
	}
	return reply, nil
}

func (m Move) start(x *transition) *Error {
	p := meta.Partition{PartitionRecord: x.old}
	if err := m.check(x.d, x.topic, p); err != nil {
		return err
	}
	x.next.Move, x.next.Narrowed = m.Cause, m.Narrowed
	if m.To == nil {
		return x.aim(originals(p), nil)
	}
	removing := inOrder(originals(p), func(id kafka.BrokerID) bool { return !slices.Contains(m.To, id) })
	if !p.IsReassigning() && len(removing) == 0 && p.InSync(m.To[0]) { // only the order changes
		x.lead(m.To[0])
	}
	return x.aim(slices.Concat(m.To, removing), removing)
}

// check holds the planner to its rules, on metadata that may be newer than what it saw.
func (m Move) check(d *decision, t *meta.Topic, p meta.Partition) *Error {
	const code = kafka.ErrInvalidReplicaAssignment
	switch {
	case p.IsReassigning() && p.Move == meta.NoMove && t.Deleted == nil: // nobody could cancel that of a deleted topic
		return refuse(code, "an operator is moving the partition")
	case p.Leader == kafka.NoBroker:
		return refuse(code, "the partition has no leader")
	case m.To == nil && !p.IsReassigning():
		return refuse(kafka.ErrNoReassignmentInProgress, "the partition is not being moved")
	case m.To == nil:
		return nil
	case len(m.To) != len(p.Target()), m.Cause == meta.NoMove, m.Cause > meta.MoveBalance:
		return refuse(code, "a move keeps the number of replicas, %d, and has a cause", len(p.Target()))
	}
	for _, id := range m.To {
		if !d.isLive(id) || !p.HasReplica(id) && d.image.DepartureOf(id).Stage != meta.Staying {
			return refuse(code, "broker %d is down, or takes no replicas", id)
		}
	}
	return d.checkAssignment(m.To, p.Replicas...)
}
