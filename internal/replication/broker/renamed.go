package broker

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// Deleting a topic renames it, and so does undeleting. Its logs stay open, in directories that keep their names.

func nameOf(t *meta.Topic) partition.Name { return partition.Name{Topic: t.Name, Plain: t.PlainName()} }

// ServedByID is ByID for clients: it does not find a deleted topic.
func (b *Broker) ServedByID(id kafka.TopicID, index kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode) {
	ahead := b.renamed.Load() // before the table, which has every rename once this is nil
	return pick(served(b.table.Load().topic(id), ahead), index, kafka.ErrUnknownTopicID)
}

// served is t, or nil if it is deleted, or has another name in metadata that the table has not caught up with. A name may
// be given again before the work here is done, and what is acknowledged under it then must not go to the old topic.
func served(t *topic, ahead *meta.Image) *topic {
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

// isRenaming reports whether an entry of the metadata log gives a topic another name.
func isRenaming(delta meta.Delta) bool {
	for _, id := range delta.TopicIDs() {
		if was, is := delta.From().TopicByID(id), delta.To().TopicByID(id); was != nil && is != nil && was.Name != is.Name {
			return true
		}
	}
	return false
}

// rename gives topics the names that the metadata says. The table is not published yet.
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
