package group

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// A group that has read a topic goes on at the start of the next topic of that name, in every partition. Told "no offset", or one
// below the log start, its consumers might begin at the end.

// noteReplaced remembers the topic of the offset under a key, before that goes or one of the topic next takes its place.
func (r *restarts) noteReplaced(g *group, tp kafka.TopicPartition, next kafka.TopicID) {
	t := g.offsets[tp.Topic]
	if t == nil {
		return
	}
	old := t.partitions[tp.Partition].topicID
	if old.IsZero() || old == next {
		return
	}
	if r.earlier == nil || len(r.earlier) >= restartsMax {
		r.earlier = map[restartKey]kafka.TopicID{}
	}
	r.earlier[restartKeyOf(g.name, []byte(tp.Topic), 0)] = old
}

// isRemade reports whether a group has had an offset in any partition of an earlier topic of that name.
func (m *Machine) isRemade(g *group, topic string, id kafka.TopicID) bool {
	if len(m.restarts.earlier) > 0 && otherTopic(m.restarts.earlier[restartKeyOf(g.name, []byte(topic), 0)], id) {
		return true
	}
	if t := g.offsets[topic]; t != nil {
		for _, c := range t.partitions {
			if otherTopic(c.topicID, id) {
				return true
			}
		}
	}
	if catalog := m.catalog(); catalog != nil && len(g.offsets) > 0 {
		for deleted, name := range catalog.Deleted() {
			if name == topic && otherTopic(deleted, id) && g.hasOffsetsOf(deleted) {
				return true
			}
		}
	}
	return false
}

// beginsAnew reports whether a group has committed nothing itself in a partition of a topic that was made anew.
func (m *Machine) beginsAnew(g *group, id kafka.TopicIDPartition) bool {
	if c, there := g.stored(id); there && (c.offset > 0 || !c.reusedFrom.isSet()) {
		return false
	}
	_, known := m.logOf(id)
	return known
}

// hasMembersIn reports whether members subscribe to a topic. Whoever else asks may be a tool, which expects "no offset" as from Kafka.
func (g *group) hasMembersIn(topic string) bool { return g.phase != empty && g.subscribes(topic) }

// wasToldNoOffset reports whether a commit is the first in a topic that was made anew, of a consumer that may have begun at its end.
func (m *Machine) wasToldNoOffset(g *group, e *offsetEntry) bool {
	if _, own := g.find(e.value.topicID, e.tp.Partition); own || g.hasMembersIn(e.topic) {
		return false
	}
	return m.beginsAnew(g, e.id()) && m.isRemade(g, e.topic, e.value.topicID)
}

// Beginnings are the partitions of an OffsetFetch in which the group begins anew. Their log starts are for NoteStarts.
func (m *Machine) Beginnings(r wire.OffsetFetchRequestGroup) (ids []kafka.TopicIDPartition) {
	g := m.groups[r.Group]
	if g == nil {
		g = newGroup(r.Group)
	}
	for _, t := range r.Topics {
		if !g.hasMembersIn(t.Topic) || !m.isRemade(g, t.Topic, t.TopicID) {
			continue
		}
		for _, p := range t.Partitions {
			if id := (kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p)}); m.beginsAnew(g, id) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// NoteStarts stores a gap for what has gone from those partitions before the group came.
func (m *Machine) NoteStarts(now kafka.Timestamp, group string, ids []kafka.TopicIDPartition,
	starts map[kafka.TopicIDPartition]kafka.Offset) Effects {
	o := m.begin(now)
	for _, id := range ids {
		o.noteBelowStart(group, id, 0, starts[id])
	}
	o.saveMissed()
	return o.finish()
}

// noteBelowStart stores the gap of a group that is put below the log start. No leader remembers why that has risen.
func (o *operation) noteBelowStart(group string, id kafka.TopicIDPartition, at, start kafka.Offset) {
	k := missedKey{group, id.TopicID}
	if from := max(at, o.missed.get(k).counted(id.Partition)); from < start {
		o.addGap(k, gap{partition: id.Partition, from: from, to: start, cause: wire.MissedByTrim}, at)
	}
}
