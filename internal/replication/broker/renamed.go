package broker

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// nameOf returns the name that a topic's partitions carry. Deleting or undeleting a topic renames it, while its
// logs stay open and their directories keep their names.

func nameOf(t *meta.Topic) partition.Name { return partition.Name{Topic: t.Name, Plain: t.PlainName()} }

// ServedByID is like ByID, but for client requests: it does not find a topic that is deleted and kept for an
// undelete.
func (b *Broker) ServedByID(id kafka.TopicID, index kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode) {
	ahead := b.renamed.Load() // Load b.renamed before the table. Once b.renamed is nil, the table contains every rename.
	return pick(servedTopic(b.table.Load().topic(id), ahead), index, kafka.ErrUnknownTopicID)
}

// servedTopic returns t, or nil if t is deleted or has another name in `ahead`, the metadata that the partition
// table does not reflect yet. A topic name can be reused before this broker has reconciled the change, and records
// produced under that name must not go to the old topic.
func servedTopic(t *topic, ahead *meta.Image) *topic {
	if t == nil || t.deleted {
		return nil
	}
	if ahead != nil {
		if meant := ahead.TopicByID(t.id); meant == nil || meant.Name != t.name {
			return nil
		}
	}
	return t
}

// isRenaming reports whether a metadata delta renames any topic.
func isRenaming(delta meta.Delta) bool {
	for _, id := range delta.TopicIDs() {
		if was, is := delta.From().TopicByID(id), delta.To().TopicByID(id); was != nil && is != nil && was.Name != is.Name {
			return true
		}
	}
	return false
}

// rename updates the names of the given topics to those in the metadata image. The table must not be published yet.
func (t *table) rename(image *meta.Image, ids []kafka.TopicID) {
	for _, id := range ids {
		old, meant := t.topic(id), image.TopicByID(id)
		if old == nil || meant == nil || old.name == meant.Name {
			continue
		}
		if named, _ := ordered.Get(t.byName, old.name); named == old {
			t.byName = ordered.Delete(t.byName, old.name)
		}
		n := old.clone()
		n.name, n.deleted = meant.Name, meant.Deleted != nil
		t.byID, t.byName = ordered.Set(t.byID, id, n), ordered.Set(t.byName, n.name, n)
		for _, p := range n.partitions {
			if p != nil {
				p.SetName(nameOf(meant))
			}
		}
	}
}
