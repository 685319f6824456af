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
			b.mu.changed[id], b.mu.due.topics[id] = struct{}{}, struct{}{}
		}
	}
	for _, id := range delta.Partitions() {
		b.mu.due.partitions[id] = struct{}{}
		if _, whole := b.mu.changed[id.TopicID]; !whole {
			b.mu.moved[id] = struct{}{}
		}
	}
}

// examineMoved adds a topic to `changed`, to be reconciled as a whole, if one of its partitions in `moved` needs more
// than a role change. That happens when a replica is added or removed, or when opening a log of the topic must be
// retried.
func (b *Broker) examineMoved(image *meta.Image, moved map[kafka.TopicIDPartition]struct{}, changed map[kafka.TopicID]struct{}) {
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
		if !known || t == nil || lacking[t.id] || i >= len(t.partitions) ||
			state.HasReplica(b.o.Self) != t.hosted[i] || t.hosted[i] != (t.partitions[i] != nil) {
			changed[id.TopicID] = struct{}{}
		} else if p := t.partitions[i]; p != nil {
			b.assigner.add(p) // The replica may have been removed and added again since the last reconciliation.
		}
	}
}
