package controller

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// checkCount rejects new partitions that would exceed the limit per command or the limit of the cluster.
func (d *decision) checkCount(partitions int) *Error {
	have := d.image.PartitionCount() - purgeableTotals(d.image).Partitions + d.added
	switch {
	case partitions > NewPartitionsMax-d.added:
		return refuse(kafka.ErrPolicyViolation, "one request may add at most %d partitions", NewPartitionsMax)
	case have+partitions > ClusterPartitionsMax:
		return refuse(kafka.ErrPolicyViolation, "the cluster has %d partitions and may have at most %d", have, ClusterPartitionsMax)
	}
	return nil
}

// checkReplicaLimits rejects a decision that gives a broker more than BrokerReplicasMax replicas. Fencing a broker
// must update all of its partitions in one metadata entry.
func (d *decision) checkReplicaLimits() error {
	if d.image.PartitionCount()+len(d.records) <= BrokerReplicasMax {
		return nil
	}
	more := map[kafka.BrokerID]int{}
	count := func(replicas []kafka.BrokerID, n int) {
		for _, id := range replicas {
			more[id] += n
		}
	}
	for _, r := range d.records {
		switch r := r.(type) {
		case *meta.PartitionRecord:
			count(r.Replicas, 1)
		case *meta.PartitionChange:
			if r.Fields&meta.SetReplicas == 0 {
				continue
			}
			count(r.Replicas, 1)
			if old, ok := d.image.Partition(kafka.TopicIDPartition{TopicID: r.TopicID, Partition: r.Index}); ok {
				count(old.Replicas, -1)
			}
		case *meta.RemoveTopic:
			for _, p := range d.image.TopicByID(r.ID).Partitions {
				count(p.Replicas, -1)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(more)) {
		if will := d.image.LoadOf(id).Replicas + more[id]; more[id] > 0 && will > BrokerReplicasMax {
			return refuse(kafka.ErrPolicyViolation, "broker %d would have %d replicas and may have at most %d: add brokers, "+
				"or purge deleted topics", id, will, BrokerReplicasMax)
		}
	}
	return nil
}
