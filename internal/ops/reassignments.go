package ops

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
)

// Reassignments holds the ongoing partition reassignments, by topic and partition. A nil map is valid and contains
// none.
type Reassignments map[string]map[int32]kmsg.ListPartitionReassignmentsResponseTopicPartition

// TryReassignments is like ListReassignments, but uses a short timeout and returns nil on failure. Callers then
// count every out-of-sync replica as missing. The user needs DESCRIBE permission on the cluster.
func TryReassignments(ctx context.Context, broker kmsg.Requestor) Reassignments {
	ctx, cancel := context.WithTimeout(ctx, DoorAnswerMax)
	defer cancel()
	all, _ := ListReassignments(ctx, broker) // The result is nil after an error.
	return all
}

// ListReassignments fetches the ongoing partition reassignments. Commands that change something based on the result
// use it instead of TryReassignments, because it returns errors.
func ListReassignments(ctx context.Context, broker kmsg.Requestor) (Reassignments, error) {
	list, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, broker)
	if err == nil {
		err = kerr.ErrorForCode(list.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	all := Reassignments{}
	for _, t := range list.Topics {
		all[t.Topic] = map[int32]kmsg.ListPartitionReassignmentsResponseTopicPartition{}
		for _, p := range t.Partitions {
			all[t.Topic][p.Partition] = p
		}
	}
	return all, nil
}

// Adding returns the replicas that a reassignment is adding to a partition to replace others. `replicas` is the
// partition's replica list in the metadata; if the reassignment has a different list, Adding returns nil.
func (a Reassignments) Adding(topic string, partition int32, replicas []int32) []int32 {
	move := a[topic][partition]
	if !slices.Equal(move.Replicas, replicas) { // The metadata and the reassignment list were read at different times.
		return nil
	}
	return healthcheck.Arriving(move.AddingReplicas, move.RemovingReplicas)
}

// Target returns the replicas that a partition will have when its reassignment completes, or `replicas` if it is
// not being reassigned.
func (a Reassignments) Target(topic string, partition int32, replicas []int32) []int32 {
	move, isMoving := a[topic][partition]
	if !isMoving {
		return replicas
	}
	return slices.DeleteFunc(slices.Clone(move.Replicas), func(id int32) bool { return slices.Contains(move.RemovingReplicas, id) })
}

// ReplicationFactor returns the smallest number of Target replicas among the topic's partitions.
func (a Reassignments) ReplicationFactor(t kadm.TopicDetail) (least int) {
	for _, p := range t.Partitions {
		if n := len(a.Target(t.Topic, p.Partition, p.Replicas)); least == 0 || n < least {
			least = n
		}
	}
	return least
}

// MayBeReassigning reports whether some partition of the topic has a replica outside the ISR. Only such a partition
// can be under reassignment, because a reassignment completes once its replicas are in sync.
func MayBeReassigning(t kadm.TopicDetail) bool {
	for _, p := range t.Partitions {
		if len(p.ISR) < len(p.Replicas) {
			return true
		}
	}
	return false
}

// ReassignmentsIn calls TryReassignments if any of the topics may be under reassignment, and otherwise returns nil
// without a request.
func ReassignmentsIn(ctx context.Context, broker kmsg.Requestor, topics ...kadm.TopicDetail) Reassignments {
	if !slices.ContainsFunc(topics, MayBeReassigning) {
		return nil
	}
	return TryReassignments(ctx, broker)
}
