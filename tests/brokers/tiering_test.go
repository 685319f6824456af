package brokers_test

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// startTieredRig starts a cluster with an archive, in which restore points are read back after one second.
func startTieredRig(t *testing.T, brokers int, settings ...string) archiveRig {
	return startArchiveRig(t, brokers, append([]string{config.ArchiveSettleKey, "1000"}, settings...)...)
}

// tieredTopic creates a topic that keeps its records for ever, but on the disks for only one second. `settings`
// override that. It returns when every partition has its meta.Tier record.
func (v archiveRig) tieredTopic(name string, partitions int32, settings ...string) {
	v.t.Helper()
	v.topic(name, partitions, append([]string{config.RemoteStorageKey, "true", config.LocalRetentionMsKey, "1000", "retention.ms", "-1"},
		settings...)...)
	v.awaitTiered(name)
}

// awaitTiered waits until every partition of the topic has its meta.Tier record.
func (v archiveRig) awaitTiered(topic string) {
	v.t.Helper()
	v.eventually(topic+" is tiered", func() bool {
		t := v.metadata().TopicByName(topic)
		return t != nil && !slices.ContainsFunc(t.Partitions, func(p meta.Partition) bool { return v.tier(topic, p.Index) == nil })
	})
}

// metadata returns the newest metadata that a running broker has.
func (v archiveRig) metadata() *meta.Image {
	newest := meta.Empty()
	for _, b := range v.boxes {
		if b.node != nil && b.node.PeekMetadata().Offset() > newest.Offset() {
			newest = b.node.PeekMetadata()
		}
	}
	return newest
}

func (v archiveRig) partitionID(topic string, partition kafka.PartitionIndex) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: v.metadata().TopicByName(topic).ID, Partition: partition}
}

// tier returns the record of a tiered partition, or nil.
func (v archiveRig) tier(topic string, partition kafka.PartitionIndex) *meta.Tier {
	return v.metadata().Tier(v.partitionID(topic, partition))
}

// makeEvictable creates a restore point, and waits until the partition's replicas may evict the offsets below `end`.
func (v archiveRig) makeEvictable(topic string, partition kafka.PartitionIndex, end kafka.Offset) {
	v.t.Helper()
	v.verifiedPoint()
	v.eventually("the records of "+topic+" may be evicted", func() bool {
		tier := v.tier(topic, partition)
		return tier != nil && tier.Evictable >= end && !tier.Unread
	})
}
