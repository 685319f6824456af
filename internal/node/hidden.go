package node

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/verdict"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/admin"
)

// Views and checks leave deleted topics out. Only deletedReplicas, deletedDamage and verdict.DeletedCopies are about them.

func isDeleted(image *meta.Image, id kafka.TopicID) bool {
	t := image.TopicByID(id)
	return t != nil && t.Deleted != nil
}

// served takes the replicas of deleted topics out of a list.
func served(list []*partition.Partition) []*partition.Partition {
	return slices.DeleteFunc(list, func(p *partition.Partition) bool { return p.Name().IsDeleted() })
}

// failedServed are the logs that did not open, with the reasons.
func (n *Node) failedServed() map[kafka.TopicIDPartition]error {
	image, failed := n.quorum.Image(), n.broker.Failed()
	maps.DeleteFunc(failed, func(id kafka.TopicIDPartition, _ error) bool { return isDeleted(image, id.TopicID) })
	return failed
}

// deletedDamage names the replicas of deleted topics that are offline or corrupt here.
func (n *Node) deletedDamage(image *meta.Image) verdict.Check {
	if image.DeletedVolume().Topics == 0 {
		return verdict.Check{}
	}
	damaged := slices.Collect(maps.Keys(n.broker.Offline()))
	for _, u := range n.broker.Unmended() {
		damaged = append(damaged, u.ID)
	}
	return verdict.DeletedDamage(image, damaged)
}

// deletedReplicas are the replicas of deleted topics that are open here.
func (n *Node) deletedReplicas() (list []admin.Partition) {
	image := n.quorum.Image()
	for _, p := range n.broker.Partitions() {
		if state, known := image.Partition(p.ID()); known && isDeleted(image, p.ID().TopicID) {
			shown := n.partition(p, state)
			shown.Topic = image.TopicByID(p.ID().TopicID).Name
			list = append(list, shown)
		}
	}
	return list
}
