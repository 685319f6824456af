package group

import (
	"iter"
	"math"

	"holdfast/internal/protocol/kafka"
)

// A group that had committed in a topic before a partition was added begins at the log start of that partition.
// If its members got "no offset", auto.offset.reset=latest would skip the records that producers wrote before the
// members discovered the partition.
//
// Partition indexes only grow, so they order the two events without a clock. The group's first commit in a topic
// stores the topic's partition count, every later commit in the topic inherits the count, and each partition with
// an index from that count on is newer than the first commit. The count is left out while the topic has no added
// partitions. See docs/internals/decisions/0065-added-partitions.md.

// offsetsOf iterates over the group's committed and pending offsets in the topic `id`, in no particular order.
func (g *group) offsetsOf(id kafka.TopicID) iter.Seq[committed] {
	return func(yield func(committed) bool) {
		for _, at := range g.places[id] {
			t := g.offsets[at.name]
			if t == nil {
				continue
			}
			for _, c := range t.partitions {
				if c.topicID == id && !yield(c) {
					return
				}
			}
			for _, list := range t.pending {
				for i := range list {
					if list[i].topicID == id && !yield(list[i].committed) {
						return
					}
				}
			}
		}
	}
}

// firstCountOf returns the partition count that the topic `id` had at the group's first commit there. The count is
// unset if that commit is older than all added partitions. `found` is false if the group has no offset in the topic.
func (g *group) firstCountOf(id kafka.TopicID) (count optional, found bool) {
	for c := range g.offsetsOf(id) {
		if !found || c.firstCount < count {
			count, found = c.firstCount, true
		}
	}
	return count, found
}

// firstCountFor returns the value of committed.firstCount for a commit in the topic `id`. The parameter p is any
// partition of that commit. The offset that the commit replaces there saves a search through the group's offsets.
func (m *Machine) firstCountFor(g *group, id kafka.TopicID, p kafka.PartitionIndex) (count optional) {
	s := m.topicState(id)
	if s.FirstAdded == 0 {
		return count
	}
	if old, there := g.stored(kafka.TopicIDPartition{TopicID: id, Partition: p}); there {
		return old.firstCount
	}
	if count, found := g.firstCountOf(id); found {
		return count
	}
	return some(s.Partitions)
}

// noPartition is an index above that of every partition.
const noPartition = kafka.PartitionIndex(math.MaxInt32)

// firstAddedFor returns the index of the first partition that was added to the topic `id` after the group's first
// commit in the topic. The partition need not exist yet. The result is noPartition if the group has no offset in
// the topic, or if the topic has no added partitions.
func (m *Machine) firstAddedFor(g *group, id kafka.TopicID) kafka.PartitionIndex {
	first := m.topicState(id).FirstAdded
	if first == 0 {
		return noPartition
	}
	count, found := g.firstCountOf(id)
	if !found {
		return noPartition
	}
	return max(first, kafka.PartitionIndex(count.value()))
}

// beginsAtStart returns a function that reports whether the group's members must begin at the log start of a
// partition of the topic, because the topic was recreated or the partition was added, and the group has not
// committed there yet.
func (m *Machine) beginsAtStart(g *group, topic string, id kafka.TopicID) func(kafka.PartitionIndex) bool {
	if !g.hasMembersIn(topic) {
		return func(kafka.PartitionIndex) bool { return false }
	}
	isRecreated, firstAdded := m.isRecreated(g, topic, id), m.firstAddedFor(g, id)
	return func(p kafka.PartitionIndex) bool {
		at := kafka.TopicIDPartition{TopicID: id, Partition: p}
		if _, there := g.stored(at); !isRecreated && (p < firstAdded || there) {
			return false
		}
		return m.hasNoOwnCommit(g, at)
	}
}

// mayLackPartition reports whether the local metadata lacks the partition p of a topic in which the group has
// offsets. The partition may have been added a moment ago.
func (g *group) mayLackPartition(s TopicState, id kafka.TopicID, p int32) bool {
	return s.Partitions > 0 && p >= s.Partitions && g.hasOffsetsOf(id)
}

// storeLogStarts stores the log start offset as the group's offset in each added partition of `ids` whose first
// records were deleted before the group committed there. Without a stored offset, every OffsetFetch would record the
// gap again after an operator has accepted it.
func (o *operation) storeLogStarts(g *group, ids []kafka.TopicIDPartition, starts map[kafka.TopicIDPartition]kafka.Offset) {
	var topic kafka.TopicID
	firstAdded, count := noPartition, optional(0)
	for _, id := range ids {
		if id.TopicID != topic {
			topic, firstAdded = id.TopicID, o.firstAddedFor(g, id.TopicID)
			count, _ = g.firstCountOf(topic)
		}
		if _, found := g.find(topic, id.Partition); found || id.Partition < firstAdded || starts[id] <= 0 {
			continue
		}
		log, _ := o.logOf(id)
		o.amend(g, o.keyFor(g, o.topicState(topic).Name, topic, int32(id.Partition)),
			committed{offset: starts[id], leaderEpoch: kafka.NoLeaderEpoch, at: o.wall, expires: kafka.NoTimestamp, topicID: topic,
				logEpoch: some(log.readableEpoch()), firstCount: count})
	}
}
