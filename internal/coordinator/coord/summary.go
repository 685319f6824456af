package coord

import (
	"maps"
	"slices"

	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
)

// Summaries lists the groups that are coordinated here and loaded, with at most
// so many positions in all; hidden is how many more there are.
func (c *Coordinator) Summaries(most int) (all []group.Summary, hidden int) {
	shards := c.shards.Load().byID
	for _, id := range slices.Sorted(maps.Keys(shards)) {
		part, more := shards[id].summaries(most)
		for i := range part {
			most -= len(part[i].Offsets)
		}
		all, hidden = append(all, part...), hidden+more
	}
	return all, hidden
}

func (s *shard) summaries(most int) ([]group.Summary, int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.state != active {
		return nil, 0
	}
	return s.mu.machine.Summaries(most)
}

// Quiet lists the partitions that are coordinated here and loaded, and in which no group is
// rebalancing.
func (c *Coordinator) Quiet() (list []kafka.TopicPartition) {
	shards := c.shards.Load().byID
	for _, id := range slices.Sorted(maps.Keys(shards)) {
		if shards[id].isQuiet() {
			list = append(list, kafka.TopicPartition{Topic: OffsetsTopic, Partition: kafka.PartitionIndex(id)})
		}
	}
	return list
}

func (s *shard) isQuiet() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.state == active && s.mu.machine.IsQuiet()
}
