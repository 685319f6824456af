package group

import (
	"cmp"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Fetch handles one group of an OffsetFetch. nil Topics asks for all. Every topic
// of the request has its name set; TopicID is copied to the answer, and an offset
// that was committed under another id belongs to another topic and is not
// returned. In the answer to nil Topics, TopicID is the id of the commit (perhaps
// zero). With requireStable a partition that has a pending offset is UNSTABLE_OFFSET_COMMIT: who
// began at the offset before would process again what the transaction commits (KIP-447).
//
// An offset in a deleted topic whose name is free is told: "no offset" would skip records after an undelete.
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
		m.withholdDoubted(g, answer.Topics)
	}
	return Read[wire.OffsetFetchResponseGroup]{After: m.seq, Value: answer}
}

// IsInDoubt reports whether the answer of Fetch may be wrong if the catalog has not heard of an undelete. A consumer that
// is told "no offset" begins at the end of the topic, so the shell makes the metadata current first.
func (m *Machine) IsInDoubt(r wire.OffsetFetchRequestGroup) bool {
	g, catalog := m.groups[r.Group], m.catalog()
	if g == nil || len(g.offsets) == 0 || catalog == nil {
		return false
	}
	lacks, asked := r.Topics == nil, make(map[string]bool, len(r.Topics))
	for _, t := range r.Topics {
		if id := catalog.ID(t.Topic); id.IsZero() || id != t.TopicID {
			return true // any topic of the group may have got this name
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

// latestAmong is where the group has its last commit for a partition of any of these topics, or nil.
func (g *group) latestAmong(ids []kafka.TopicID, p kafka.PartitionIndex) (latest *topicOffsets) {
	for _, id := range ids {
		if key, found := g.find(id, p); found && (latest == nil || g.offsets[key.Topic].partitions[p].at > latest.partitions[p].at) {
			latest = g.offsets[key.Topic]
		}
	}
	return latest
}

// deletedByName lists the topics that can come back under the names that are asked for, and that no topic has.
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

// offsetsFor is where a partition is looked up, perhaps nil. A name without an id finds only what is listed under it.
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

// otherTopic reports whether two ids are of different topics; zero is not known.
func otherTopic(a, b kafka.TopicID) bool { return !a.IsZero() && !b.IsZero() && a != b }

// listed is the answer for one partition, with its topic.
type listed struct {
	topic  TopicRef
	answer wire.OffsetFetchResponseGroupTopicPartition
}

func (g *group) fetchAll(catalog Catalog, requireStable bool) []wire.OffsetFetchResponseGroupTopic {
	var all []listed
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
			all = append(all, listed{TopicRef{name, c.topicID}, offsets.answer(tp.Partition, kafka.TopicID{}, requireStable)})
		}
	}
	slices.SortStableFunc(all, func(a, b listed) int {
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
