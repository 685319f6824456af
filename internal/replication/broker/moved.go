package broker

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// noteChangedLocked notes what an entry of the metadata log has changed. Where that is only some
// partitions of a topic, the others are not looked at: a topic may have thousands.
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

// assumeMoved gives partitions that have changed their roles. Where more than a role is to be
// done, it adds the topic to those that are looked at as a whole: a replica comes or goes, or a
// log of the topic did not open, and is tried again.
func (b *Broker) assumeMoved(image *meta.Image, moved map[kafka.TopicIDPartition]struct{}, changed map[kafka.TopicID]struct{}) {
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
