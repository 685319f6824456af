package share

import (
	"maps"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Subscriptions are the topics that a group reads, sorted, whether or not they exist.
func (t *Table) Subscriptions(name string) []string {
	if g := t.groups[name]; g != nil {
		return slices.Sorted(maps.Keys(g.topics))
	}
	return nil
}

// Inherit has a group read topics that it has subscribed to in another cluster. Their jobs may be here before an offset or a worker
// is, so they are read from their starts. It creates the group, and changes nothing of a topic that it reads already.
func (t *Table) Inherit(s *Step, name string, topics []string) kafka.ErrorCode {
	for _, topic := range topics {
		more := Weight{States: topicWeight + int64(len(topic))}
		switch g := t.groups[name]; {
		case g == nil:
			more.States += groupWeight + int64(len(name))
		case g.reads(topic):
			continue
		}
		if s.crowds(more) {
			return kafka.ErrGroupMaxSizeReached
		}
		if s.isFull() {
			return comeAgain
		}
		t.write(s, topicEntry{name, topic, &extent{}})
	}
	return kafka.ErrNone
}

// mayBeCopied reports whether a group reads any topic from its start, as all that were copied do.
func (g *group) mayBeCopied() bool {
	return slices.Contains(slices.Collect(maps.Values(g.topics)), extent{})
}

// firstExtent is what a topic has when the group first subscribes to it. The rest is read from its start. Not every source tells
// what a group has subscribed to, so one that was copied reads all of it if this is its first member here, or the topic a mirror.
func (g *group) firstExtent(s *Step, name string, mayBeCopied bool) *extent {
	id, partitions := s.Metadata.Topic(name)
	if mayBeCopied && (g.epoch == 0 || s.IsMirror != nil && s.IsMirror(id)) {
		return &extent{}
	}
	return &extent{id, partitions}
}

// hasTakenUp reports whether a member subscribes to a topic, or the group has begun in any of its partitions.
func (g *group) hasTakenUp(name string, topic extent) bool {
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
