package sharegroup

import (
	"maps"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Subscriptions returns the sorted names of the topics that a group reads, including topics that do not exist.
func (t *Table) Subscriptions(name string) []string {
	if g := t.groups[name]; g != nil {
		return slices.Sorted(maps.Keys(g.topics))
	}
	return nil
}

// Inherit subscribes a group to topics that it has subscribed to in another cluster. These topics are read from
// their log start offsets, because their records may arrive before an offset or a consumer does. Inherit creates
// the group if necessary, and leaves topics that the group already reads unchanged.
func (t *Table) Inherit(s *Step, name string, topics []string) kafka.ErrorCode {
	for _, topic := range topics {
		more := Weight{States: topicWeight + int64(len(topic))}
		switch g := t.groups[name]; {
		case g == nil:
			more.States += groupWeight + int64(len(name))
		case g.reads(topic):
			continue
		}
		if s.exceedsMemory(more) {
			return kafka.ErrGroupMaxSizeReached
		}
		if s.isFull() {
			return codeRetry
		}
		t.write(s, topicEntry{name, topic, &topicSize{}})
	}
	return kafka.ErrNone
}

// mayBeCopied reports whether the group may have been copied from another cluster. That is assumed if the group
// reads any whole topic from its log start offsets, as every copied group does.
func (g *group) mayBeCopied() bool {
	return slices.Contains(slices.Collect(maps.Values(g.topics)), topicSize{})
}

// initialTopicSize returns the id and partition count to record when the group first subscribes to a topic.
// Partitions beyond that count are read from their log start offsets. Not every source cluster reports
// subscriptions, so a possibly copied group reads the whole topic from the start (a zero result) if this is its
// first member here, or if the topic is a mirror.
func (g *group) initialTopicSize(s *Step, name string, mayBeCopied bool) *topicSize {
	id, partitions := s.Metadata.Topic(name)
	if mayBeCopied && (g.epoch == 0 || s.IsMirror != nil && s.IsMirror(id)) {
		return &topicSize{}
	}
	return &topicSize{id, partitions}
}

// usesTopic reports whether a member subscribes to the topic, or the group has a state for any of its partitions.
func (g *group) usesTopic(name string, topic topicSize) bool {
	for p := range kafka.PartitionIndex(topic.partitions) {
		if g.states[kafka.TopicIDPartition{TopicID: topic.id, Partition: p}] != nil {
			return true
		}
	}
	for _, m := range g.members {
		if slices.Contains(m.topics, name) {
			return true
		}
	}
	return false
}
