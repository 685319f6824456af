package groupsvc

import (
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
)

// EachGroup calls `visit` with the committed offsets of each consumer group that is coordinated here and loaded. The
// calls are made under the lock of a shard, so `visit` must not block.
func (c *Coordinator) EachGroup(visit func(name string, offsets []group.Position)) {
	for _, s := range c.host.Shards() {
		s.Inspect(func(m *groups) { m.EachGroup(visit) })
	}
}

// Pending lists the offsets of open transactions in the groups that are coordinated here and loaded, in no order.
func (c *Coordinator) Pending() (all []group.PendingOffset) {
	for _, s := range c.host.Shards() {
		s.Inspect(func(m *groups) { all = m.AppendPending(all) })
	}
	return all
}

// Quiet lists the partitions that are coordinated here and loaded, and in which no group is
// rebalancing.
func (c *Coordinator) Quiet() (list []kafka.TopicPartition) {
	for _, s := range c.host.Shards() {
		s.Inspect(func(m *groups) {
			if m.IsQuiet() {
				list = append(list, kafka.TopicPartition{Topic: OffsetsTopic, Partition: s.Index()})
			}
		})
	}
	return list
}
