package group

import (
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Fetch handles one group of an OffsetFetch. nil Topics asks for all. Every topic
// of the request has its name set; TopicID is copied to the answer, and an offset
// that was committed under another id belongs to a topic that is gone and is not
// returned. In the answer to nil Topics, TopicID is the id of the commit (perhaps
// zero). With requireStable a partition that has a pending offset is UNSTABLE_OFFSET_COMMIT: who
// began at the offset before would process again what the transaction commits (KIP-447).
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
		answer.Topics = g.fetchAll(requireStable)
	} else {
		answer.Topics = g.fetch(r.Topics, requireStable)
	}
	return Read[wire.OffsetFetchResponseGroup]{After: m.seq, Value: answer}
}

func (g *group) fetch(topics []wire.OffsetFetchRequestGroupTopic, requireStable bool) []wire.OffsetFetchResponseGroupTopic {
	answers := make([]wire.OffsetFetchResponseGroupTopic, 0, len(topics))
	for _, topic := range topics {
		offsets := g.offsets[topic.Topic]
		t := wire.OffsetFetchResponseGroupTopic{Topic: topic.Topic, TopicID: topic.TopicID}
		t.Partitions = make([]wire.OffsetFetchResponseGroupTopicPartition, 0, len(topic.Partitions))
		for _, p := range topic.Partitions {
			t.Partitions = append(t.Partitions, offsets.answer(kafka.PartitionIndex(p), topic.TopicID, requireStable))
		}
		answers = append(answers, t)
	}
	return answers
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

func (g *group) fetchAll(requireStable bool) []wire.OffsetFetchResponseGroupTopic {
	answers := []wire.OffsetFetchResponseGroupTopic{}
	for _, tp := range g.keys() {
		offsets := g.offsets[tp.Topic]
		c, there := offsets.partitions[tp.Partition]
		if pending := offsets.pending[tp.Partition]; requireStable && len(pending) > 0 {
			c, there = pending[len(pending)-1].committed, true
		}
		if !there {
			continue
		}
		id := c.topicID
		if n := len(answers); n == 0 || answers[n-1].Topic != tp.Topic || answers[n-1].TopicID != id {
			answers = append(answers, wire.OffsetFetchResponseGroupTopic{Topic: tp.Topic, TopicID: id})
		}
		last := &answers[len(answers)-1]
		last.Partitions = append(last.Partitions, offsets.answer(tp.Partition, kafka.TopicID{}, requireStable))
	}
	return answers
}
