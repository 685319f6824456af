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

// ShareTopics returns the sorted, distinct topics that the share groups among the given resets read.
func (g Groups) ShareTopics(resets []GroupReset) (topics []string) {
	here := byName(g.Here)
	for _, m := range resets {
		topics = append(topics, here[m.Group].ShareTopics...)
	}
	return slices.Compact(slices.Sorted(slices.Values(topics)))
}

// AddStarts makes share groups start at the source's log start offset in every partition where they would have no
// offset there. In this cluster a share group reads a newly added partition from its start, but the source would
// treat the partition as older than the group and start at "latest". `starts` holds the source's log start offsets
// for the topics from ShareTopics.
func (g Groups) AddStarts(resets []GroupReset, starts mirrorsource.Offsets) {
	here, there := byName(g.Here), byName(g.There)
	for i := range resets {
		m := &resets[i]
		has := offsetsOf(there[m.Group])
		for _, x := range m.Offsets {
			has[kafka.TopicPartition{Topic: x.Topic, Partition: x.Partition}] = x.There
		}
		for _, topic := range here[m.Group].ShareTopics {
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
