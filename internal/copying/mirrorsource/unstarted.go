package mirrorsource

import (
	"maps"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Unstarted returns the partitions without an offset in `commits`, of the topics in which `commits` has an offset of a
// consumer group. The result is sorted. `count` returns a topic's number of partitions.
//
// A group that changes clusters gets the log start offset in these partitions. No request tells whether the group would
// have read a partition at the source, and with "no offset", auto.offset.reset=latest would skip the records silently.
// Share groups need no such offset, because their subscriptions are copied.
func Unstarted(commits []Commit, count func(topic string) int) (partitions []kafka.TopicPartition) {
	topics, has := map[string]bool{}, map[kafka.TopicPartition]bool{}
	for _, c := range commits {
		if !c.Share {
			topics[c.Topic], has[kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}] = true, true
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		for index := range kafka.PartitionIndex(count(topic)) {
			if at := (kafka.TopicPartition{Topic: topic, Partition: index}); !has[at] {
				partitions = append(partitions, at)
			}
		}
	}
	return partitions
}
