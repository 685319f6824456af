package group

import (
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// When a topic is deleted and recreated, a group that has read the old topic continues at the start of the new
// topic, in every partition. If the consumers got "no offset", or an offset below the log start offset, they might
// start at the end instead.

// noteReplaced remembers the topic id of the offset that is stored under the key tp. It is called before that
// offset is deleted or is replaced by an offset of the topic `next`.
func (r *carryOverTracker) noteReplaced(g *group, tp kafka.TopicPartition, next kafka.TopicID) {
	t := g.offsets[tp.Topic]
	if t == nil {
		return
	}
	old := t.partitions[tp.Partition].topicID
	if old.IsZero() || old == next {
		return
	}
	if r.earlier == nil || len(r.earlier) >= maxTrackedOffsets {
		r.earlier, r.earlierNames, r.nameBytes = map[carryOverKey]kafka.TopicID{}, map[string][]string{}, 0
	}
	key, size := carryOverKeyOf(g.name, []byte(tp.Topic), 0), len(g.name)+len(tp.Topic)
	if _, known := r.earlier[key]; !known && r.nameBytes+size <= maxNameBytes && !slices.Contains(r.earlierNames[g.name], tp.Topic) {
		r.earlierNames[g.name] = append(r.earlierNames[g.name], tp.Topic)
		r.nameBytes += size
	}
	r.earlier[key] = old
}

// isRecreated reports whether the group has had an offset in any partition of an earlier topic with the name
// `topic` and an id other than `id`.
func (m *Machine) isRecreated(g *group, topic string, id kafka.TopicID) bool {
	if m.hasReplacedOffset(g, topic, id) {
		return true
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

// hasReplacedOffset reports whether the group has or had an offset under the key `topic` with an id other than `id`.
func (m *Machine) hasReplacedOffset(g *group, topic string, id kafka.TopicID) bool {
	if len(m.restarts.earlier) > 0 && otherTopic(m.restarts.earlier[carryOverKeyOf(g.name, []byte(topic), 0)], id) {
		return true
	}
	if t := g.offsets[topic]; t != nil {
		for _, c := range t.partitions {
			if otherTopic(c.topicID, id) {
				return true
			}
		}
	}
	return false
}

// hasNoOwnCommit reports whether the partition is known and the group has committed nothing there itself. An offset
// 0 that the coordinator stored for a recreated topic does not count as a commit.
func (m *Machine) hasNoOwnCommit(g *group, id kafka.TopicIDPartition) bool {
	if c, there := g.stored(id); there && (c.offset > 0 || !c.reusedFrom.isSet()) {
		return false
	}
	_, known := m.logOf(id)
	return known
}

// hasMembersIn reports whether the group has members that subscribe to the topic. If not, an OffsetFetch may come
// from a tool, which expects "no offset" as Kafka would return.
func (g *group) hasMembersIn(topic string) bool { return g.phase != empty && g.subscribes(topic) }

// mayHaveStartedAtEnd reports whether e is the group's first commit in a recreated topic and comes from a consumer
// outside the group's membership. Such a consumer got "no offset", and may have started at the end of the topic.
func (m *Machine) mayHaveStartedAtEnd(g *group, e *offsetEntry) bool {
	if _, own := g.find(e.value.topicID, e.tp.Partition); own || g.hasMembersIn(e.topic) {
		return false
	}
	return m.hasNoOwnCommit(g, e.id()) && m.isRecreated(g, e.topic, e.value.topicID)
}

// UnstartedPartitions returns the partitions of an OffsetFetch request in which the group starts from the beginning
// because the topic was recreated or the partition was added. The caller passes their log start offsets to
// NoteLogStarts.
func (m *Machine) UnstartedPartitions(r wire.OffsetFetchRequestGroup) (ids []kafka.TopicIDPartition) {
	g := m.groups[r.Group]
	if g == nil {
		g = newGroup(r.Group)
	}
	for _, t := range r.Topics {
		beginsAtStart := m.beginsAtStart(g, t.Topic, t.TopicID)
		for _, p := range t.Partitions {
			if id := (kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p)}); beginsAtStart(id.Partition) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// NoteLogStarts records a gap for the records that were deleted from the partitions `ids` before the group
// started reading there. `starts` holds the log start offsets.
func (m *Machine) NoteLogStarts(now kafka.Timestamp, group string, ids []kafka.TopicIDPartition,
	starts map[kafka.TopicIDPartition]kafka.Offset) Effects {
	o := m.begin(now)
	for _, id := range ids {
		o.noteBelowStart(group, id, 0, starts[id])
	}
	if g := m.groups[group]; g != nil {
		o.storeLogStarts(g, ids, starts)
	}
	o.saveAmended()
	o.saveMissed()
	return o.finish()
}

// noteBelowStart records a gap for a group whose offset is set to `at`, below the log start offset `start`. The
// cause is always recorded as a trim, because no leader remembers why the log start offset rose.
func (o *operation) noteBelowStart(group string, id kafka.TopicIDPartition, at, start kafka.Offset) {
	k := missedKey{group, id.TopicID}
	if from := max(at, o.missed.get(k).counted(id.Partition)); from < start {
		o.addGap(k, gap{partition: id.Partition, from: from, to: start, cause: wire.MissedByTrim}, at)
	}
}
