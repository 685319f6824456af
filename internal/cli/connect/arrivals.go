package connect

import (
	"context"
	"slices"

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
	list, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, broker)
	if err != nil || list.ErrorCode != 0 {
		return nil
	}
	all := Arrivals{}
	for _, t := range list.Topics {
		all[t.Topic] = map[int32]kmsg.ListPartitionReassignmentsResponseTopicPartition{}
		for _, p := range t.Partitions {
			all[t.Topic][p.Partition] = p
		}
	}
	return all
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
