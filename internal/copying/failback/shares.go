package failback

import (
	"slices"

	"holdfast/internal/copying/mirrorsource"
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
	here := byName(g.Here)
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

// AddStarts makes groups start at the source's log start offset in every partition of their topics where they would
// have no offset there. In this cluster a group reads a newly added partition from its start, but the source would
// treat the partition as older than the group and start at "latest". `starts` holds the source's log start offsets
// for the topics from StartTopics.
func (g Groups) AddStarts(resets []GroupReset, starts mirrorsource.Offsets) {
	here, there := byName(g.Here), byName(g.There)
	for i := range resets {
		m := &resets[i]
		has := offsetsOf(there[m.Group])
		for _, x := range slices.Concat(m.Offsets, m.Starts) {
			has[kafka.TopicPartition{Topic: x.Topic, Partition: x.Partition}] = x.There
		}
		for _, topic := range startTopicsOf(*m, here[m.Group]) {
			for index, start := range starts[topic] {
				at := kafka.TopicPartition{Topic: topic, Partition: kafka.PartitionIndex(index)}
				if _, is := has[at]; !is && !slices.Contains(m.Unmatched, topic) {
					x := Offset{Topic: topic, Partition: at.Partition, Here: kafka.NoOffset, There: start, Was: kafka.NoOffset}
					m.Starts = append(m.Starts, x)
				}
			}
		}
		m.Subscribed = slices.DeleteFunc(m.Subscribed, func(topic string) bool { return len(starts[topic]) > 0 })
	}
}
