package broker

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// tierOf returns a partition's tier offsets from the newest metadata, which may not be reconciled yet.
func (b *Broker) tierOf(id kafka.TopicIDPartition) partition.Tier {
	image := b.newest.Load()
	if image == nil {
		return partition.Tier{}
	}
	t := image.Tier(id)
	if t == nil {
		return partition.Tier{}
	}
	return partition.Tier{Exists: true, Start: t.Start, Evictable: t.Evictable}
}
