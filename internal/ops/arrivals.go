package ops

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// Arrivals are the reassignments under way, by topic and partition. Nil knows of none.
type Arrivals map[string]map[int32]kmsg.ListPartitionReassignmentsResponseTopicPartition

// AskArrivals needs the right to describe the cluster. Without an answer, every replica that is not in sync counts as missing.
func AskArrivals(ctx context.Context, broker kmsg.Requestor) Arrivals {
	ctx, cancel := context.WithTimeout(ctx, DoorAnswerMax)
	defer cancel()
	all, _ := ListArrivals(ctx, broker) // nil after an error
	return all
}

// ListArrivals is AskArrivals for a command that changes something by the answer.
func ListArrivals(ctx context.Context, broker kmsg.Requestor) (Arrivals, error) {
	list, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, broker)
	if err == nil {
		err = kerr.ErrorForCode(list.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	all := Arrivals{}
	for _, t := range list.Topics {
		all[t.Topic] = map[int32]kmsg.ListPartitionReassignmentsResponseTopicPartition{}
		for _, p := range t.Partitions {
			all[t.Topic][p.Partition] = p
		}
	}
	return all, nil
}

// plannedArrivals leaves out the moves that an operator has begun: scripts wait for these with `cluster health --wait`.
func plannedArrivals(p admin.PartitionStatus) []kafka.BrokerID {
	if !p.Planned {
		return nil
	}
	return p.Arriving
}

// Of is verdict.Arriving for a partition that has these replicas.
func (a Arrivals) Of(topic string, partition int32, replicas []int32) []int32 {
	move := a[topic][partition]
	if !slices.Equal(move.Replicas, replicas) { // the answers are of different moments
		return nil
	}
	return verdict.Arriving(move.AddingReplicas, move.RemovingReplicas)
}

// Target are the replicas that a partition keeps when its move is done; those that it has, if it does not move.
func (a Arrivals) Target(topic string, partition int32, replicas []int32) []int32 {
	move, isMoving := a[topic][partition]
	if !isMoving {
		return replicas
	}
	return slices.DeleteFunc(slices.Clone(move.Replicas), func(id int32) bool { return slices.Contains(move.RemovingReplicas, id) })
}

// Factor is the replication factor of a topic: the smallest Target of its partitions.
func (a Arrivals) Factor(t kadm.TopicDetail) (least int) {
	for _, p := range t.Partitions {
		if n := len(a.Target(t.Topic, p.Partition, p.Replicas)); least == 0 || n < least {
			least = n
		}
	}
	return least
}

// MayMove reports whether a partition of the topic can be moving: a move ends when its replicas are in sync.
func MayMove(t kadm.TopicDetail) bool {
	for _, p := range t.Partitions {
		if len(p.ISR) < len(p.Replicas) {
			return true
		}
	}
	return false
}

// ArrivalsIn is AskArrivals, if one of the topics may move.
func ArrivalsIn(ctx context.Context, broker kmsg.Requestor, topics ...kadm.TopicDetail) Arrivals {
	if !slices.ContainsFunc(topics, MayMove) {
		return nil
	}
	return AskArrivals(ctx, broker)
}
