package failback

import (
	"cmp"
	"slices"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/protocol/kafka"
)

// missingSubscriptions returns the topics that a share group reads in this cluster but not at the source, and in
// which it gets no offset.
func missingSubscriptions(here, there mirrorsource.Group, given []Offset) (topics []string) {
	has := map[string]bool{}
	for _, x := range given {
		has[x.Topic] = true
	}
	for _, topic := range here.ShareTopics {
		if !has[topic] && !slices.Contains(there.ShareTopics, topic) {
			topics = append(topics, topic)
		}
	}
	return topics
}

// StartTopics returns the sorted, distinct topics whose log start offsets AddStarts needs.
func (g Groups) StartTopics(resets []GroupReset) (topics []string) {
	here := mirrorsource.ByName(g.Here)
	for _, m := range resets {
		topics = append(topics, startTopicsOf(m, here[m.Group])...)
	}
	return slices.Compact(slices.Sorted(slices.Values(topics)))
}

// startTopicsOf returns the topics that a share group reads, or in which a consumer group gets offsets.
func startTopicsOf(m GroupReset, here mirrorsource.Group) (topics []string) {
	if m.Share {
		return here.ShareTopics
	}
	for _, x := range m.Offsets {
		topics = append(topics, x.Topic)
	}
	return slices.Compact(topics)
}

// AddStarts makes groups start at the source's log start offset in every partition of their topics where they would have no
// offset there, or a lower one. That includes share groups, because the source would treat the partition as older than the
// group. `starts` holds the source's log start offsets for the topics from StartTopics.
func (g Groups) AddStarts(resets []GroupReset, starts mirrorsource.Offsets) (err error) {
	here, there := mirrorsource.ByName(g.Here), mirrorsource.ByName(g.There)
	for i := range resets {
		m := &resets[i]
		decided := map[kafka.TopicPartition]bool{}
		for _, x := range slices.Concat(m.Offsets, m.Starts) {
			decided[kafka.TopicPartition{Topic: x.Topic, Partition: x.Partition}] = true
		}
		for _, topic := range startTopicsOf(*m, here[m.Group]) {
			for index, start := range starts[topic] {
				at := kafka.TopicPartition{Topic: topic, Partition: kafka.PartitionIndex(index)}
				if !decided[at] && !slices.Contains(m.Unmatched, topic) {
					err = cmp.Or(err, m.addStart(at, there.OffsetAt(m.Group, topic, at.Partition), start))
				}
			}
		}
		m.Subscribed = slices.DeleteFunc(m.Subscribed, func(topic string) bool { return len(starts[topic]) > 0 })
	}
	return err
}

// addStart gives the group the log start offset of a partition, unless its offset `was` will do.
func (m *GroupReset) addStart(at kafka.TopicPartition, was, start kafka.Offset) error {
	switch step := resume.Decide(resume.Facts{Offset: resume.None, Current: was, Start: start}); step.Action {
	case resume.Wait:
		return mirrorsource.Errorf(mirrorsource.NoLeader, "the source does not tell the start of %s, which group %s needs", at, m.Group)
	case resume.Commit:
		m.Starts = append(m.Starts, Offset{Topic: at.Topic, Partition: at.Partition, Here: resume.None, There: step.To, Was: was})
	}
	return nil
}
