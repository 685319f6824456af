package broker

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// noteChangedLocked records which topics and partitions a metadata delta has changed. If only some partitions of a
// topic have changed, only those are reconciled, because a topic may have thousands.
func (b *Broker) noteChangedLocked(delta meta.Delta, image *meta.Image) {
	for _, id := range delta.TopicIDs() {
		was, is := delta.From().TopicByID(id), image.TopicByID(id)
		if was == nil || is == nil || len(was.Partitions) != len(is.Partitions) || !was.IsSetLike(is) {
			b.mu.changed[id] = struct{}{}
		}
	}
	for _, id := range delta.Partitions() {
		if _, whole := b.mu.changed[id.TopicID]; !whole {
			b.mu.moved[id] = struct{}{}
		}
	}
}

// applyChangedRoles applies the leader or follower role to each partition in `moved`. If a partition needs more
// than a role change, its topic is added to `changed` and is reconciled as a whole. That happens when a replica is
// added or removed, or when opening a log of the topic must be retried.
func (b *Broker) applyChangedRoles(image *meta.Image, moved map[kafka.TopicIDPartition]struct{}, changed map[kafka.TopicID]struct{}) {
	topics, lacking := b.table.Load(), map[kafka.TopicID]bool{}
	if len(moved) > 0 {
		for id := range b.Failed() {
			lacking[id.TopicID] = true
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(moved), compareIDs) {
		if _, whole := changed[id.TopicID]; whole {
			continue
		}
		t, i := topics.topic(id.TopicID), int(id.Partition)
		state, known := image.Partition(id)
		if !known || t == nil || t.again || lacking[t.id] || i >= len(t.partitions) ||
			state.HasReplica(b.o.Self) != t.hosted[i] || t.hosted[i] != (t.partitions[i] != nil) {
			changed[id.TopicID] = struct{}{}
		} else if p := t.partitions[i]; p != nil && t.states[i] != state.PartitionRecord {
			t.states[i] = b.assume(p, state, image)
		}
	}
}
