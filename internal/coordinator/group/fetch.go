package group

import (
	"cmp"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Fetch handles one group of an OffsetFetch request. If r.Topics is nil, all offsets are returned, each with the
// topic id of its commit, which may be zero. Otherwise every topic of the request must have its name set, and
// TopicID is copied to the response. An offset that was committed under another topic id is not returned.
//
// With requireStable, a partition that has a pending transactional offset gets UNSTABLE_OFFSET_COMMIT. A consumer
// that started at the previous offset would reprocess the records that the transaction commits (KIP-447).
//
// The offsets of a deleted topic are returned as long as no other topic has its name, because "no offset" would
// make consumers skip records after an undelete.
func (m *Machine) Fetch(r wire.OffsetFetchRequestGroup, requireStable bool) Read[wire.OffsetFetchResponseGroup] {
	answer := wire.OffsetFetchResponseGroup{Group: r.Group}
	g := m.groups[r.Group]
	if g == nil {
		g = newGroup(r.Group)
	}
	if g.consumer != nil {
		if answer.ErrorCode = int16(g.consumer.CheckFetch(r.MemberID, r.MemberEpoch)); answer.ErrorCode != 0 {
			return Read[wire.OffsetFetchResponseGroup]{After: m.seq, Value: answer}
		}
	}
	if r.Topics == nil {
		answer.Topics = g.fetchAll(m.catalog(), requireStable)
	} else {
		answer.Topics = g.fetch(m.catalog(), r.Topics, requireStable)
		m.withholdUnverified(g, answer.Topics)
	}
	if r.Unstarted {
		answer.Unstarted = m.unstartedOf(g)
	}
	return Read[wire.OffsetFetchResponseGroup]{After: m.seq, Value: answer}
}

// NeedsCurrentMetadata reports whether the result of Fetch could be wrong if the local metadata has missed the
// undelete of a topic or an added partition. The caller must then update the metadata first, because a consumer that
// gets "no offset" may start at the end of the partition.
func (m *Machine) NeedsCurrentMetadata(r wire.OffsetFetchRequestGroup) bool {
	g, catalog := m.groups[r.Group], m.catalog()
	if g == nil || len(g.offsets) == 0 || catalog == nil {
		return false
	}
	lacks, asked := r.Topics == nil, make(map[string]bool, len(r.Topics))
	for _, t := range r.Topics {
		if id := catalog.ID(t.Topic); id.IsZero() || id != t.TopicID {
			return true // any of the group's topics may have been undeleted under this name
		}
		if len(t.Partitions) > 0 && g.mayLackPartition(catalog.Topic(t.TopicID), t.TopicID, slices.Max(t.Partitions)) {
			return true
		}
		asked[t.Topic] = true
		lacks = lacks || slices.ContainsFunc(t.Partitions, func(p int32) bool {
			_, found := g.find(t.TopicID, kafka.PartitionIndex(p))
			return !found
		})
	}
	for id, name := range catalog.Deleted() {
		if (lacks || asked[name]) && g.hasOffsetsOf(id) {
			return true
		}
	}
	return false
}

func (g *group) fetch(catalog Catalog, topics []wire.OffsetFetchRequestGroupTopic,
	requireStable bool) []wire.OffsetFetchResponseGroupTopic {
	answers := make([]wire.OffsetFetchResponseGroupTopic, 0, len(topics))
	deleted := deletedByName(catalog, topics)
	for _, topic := range topics {
		t := wire.OffsetFetchResponseGroupTopic{Topic: topic.Topic, TopicID: topic.TopicID}
		t.Partitions = make([]wire.OffsetFetchResponseGroupTopicPartition, 0, len(topic.Partitions))
		for _, p := range topic.Partitions {
			offsets := g.offsetsFor(catalog, topic.Topic, topic.TopicID, kafka.PartitionIndex(p))
			answer := offsets.answer(kafka.PartitionIndex(p), topic.TopicID, requireStable)
			if kept := g.latestAmong(deleted[topic.Topic], kafka.PartitionIndex(p)); kept != nil {
				answer = kept.answer(kafka.PartitionIndex(p), kafka.TopicID{}, requireStable)
			}
			t.Partitions = append(t.Partitions, answer)
		}
		answers = append(answers, t)
	}
	return answers
}

// latestAmong returns the offsets entry that holds the group's most recent commit for partition p of any topic in
// `ids`, or nil if there is no such commit.
func (g *group) latestAmong(ids []kafka.TopicID, p kafka.PartitionIndex) (latest *topicOffsets) {
	for _, id := range ids {
		if key, found := g.find(id, p); found && (latest == nil || g.offsets[key.Topic].partitions[p].at > latest.partitions[p].at) {
			latest = g.offsets[key.Topic]
		}
	}
	return latest
}

// deletedByName maps each requested name that no existing topic has to the ids of the deleted topics that had this
// name and can still be undeleted.
func deletedByName(catalog Catalog, topics []wire.OffsetFetchRequestGroupTopic) map[string][]kafka.TopicID {
	free := map[string][]kafka.TopicID{}
	for _, t := range topics {
		if kafka.TopicID(t.TopicID).IsZero() {
			free[t.Topic] = nil
		}
	}
	if catalog == nil || len(free) == 0 {
		return nil
	}
	for id, name := range catalog.Deleted() {
		if ids, asked := free[name]; asked {
			free[name] = append(ids, id)
		}
	}
	return free
}

// offsetsFor returns the entry in which the group's offset for partition p is looked up, or nil. The lookup goes by
// topic id first. Without a topic id, only an offset that a listing would show under `name` is found.
func (g *group) offsetsFor(catalog Catalog, name string, id kafka.TopicID, p kafka.PartitionIndex) *topicOffsets {
	if key, found := g.find(id, p); found {
		return g.offsets[key.Topic]
	}
	t, listed := g.offsets[name], true
	t.each(p, func(c committed) { listed = listed && listedAs(catalog, name, c.topicID) == name })
	if !listed && id.IsZero() {
		return nil
	}
	return t
}

func (t *topicOffsets) answer(p kafka.PartitionIndex, id kafka.TopicID, requireStable bool) wire.OffsetFetchResponseGroupTopicPartition {
	none := ""
	a := wire.OffsetFetchResponseGroupTopicPartition{Partition: int32(p), Offset: int64(kafka.NoOffset),
		LeaderEpoch: int32(kafka.NoLeaderEpoch), Metadata: &none}
	if t == nil {
		return a
	}
	if requireStable && slices.ContainsFunc(t.pending[p], func(c pendingOffset) bool { return !otherTopic(c.topicID, id) }) {
		a.ErrorCode = int16(kafka.ErrUnstableOffsetCommit)
		return a
	}
	c, there := t.partitions[p]
	if !there || otherTopic(c.topicID, id) {
		return a
	}
	a.Offset, a.LeaderEpoch, a.Metadata = int64(c.offset), int32(c.leaderEpoch), &c.metadata
	return a
}

// otherTopic reports whether the ids a and b are known to belong to different topics. A zero id is unknown, and
// never counts as different.
func otherTopic(a, b kafka.TopicID) bool { return !a.IsZero() && !b.IsZero() && a != b }

// listedOffset is one partition's entry of an OffsetFetch response, together with the partition's topic.
type listedOffset struct {
	topic  TopicRef
	answer wire.OffsetFetchResponseGroupTopicPartition
}

func (g *group) fetchAll(catalog Catalog, requireStable bool) []wire.OffsetFetchResponseGroupTopic {
	var all []listedOffset
	for _, tp := range g.keys() {
		offsets := g.offsets[tp.Topic]
		c, there := offsets.partitions[tp.Partition]
		if pending := offsets.pending[tp.Partition]; requireStable && len(pending) > 0 {
			c, there = pending[len(pending)-1].committed, true
		}
		if key, found := g.find(c.topicID, tp.Partition); !there || found && key != tp {
			continue
		}
		if name := listedAs(catalog, tp.Topic, c.topicID); name != "" {
			all = append(all, listedOffset{TopicRef{name, c.topicID}, offsets.answer(tp.Partition, kafka.TopicID{}, requireStable)})
		}
	}
	slices.SortStableFunc(all, func(a, b listedOffset) int {
		return cmp.Or(cmp.Compare(a.topic.Name, b.topic.Name), cmp.Compare(a.answer.Partition, b.answer.Partition))
	})
	answers := []wire.OffsetFetchResponseGroupTopic{}
	for i, l := range all {
		if i == 0 || all[i-1].topic != l.topic {
			answers = append(answers, wire.OffsetFetchResponseGroupTopic{Topic: l.topic.Name, TopicID: l.topic.ID})
		}
		last := &answers[len(answers)-1]
		last.Partitions = append(last.Partitions, l.answer)
	}
	return answers
}
