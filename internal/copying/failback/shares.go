package failback

import (
	"slices"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/protocol/kafka"
)

// StartTopics returns the sorted, distinct topics whose log start offsets AddStarts needs.
func (g Groups) StartTopics(resets []GroupReset) (topics []string) {
	for _, m := range resets {
		topics = append(topics, m.topics...)
	}
	return slices.Compact(slices.Sorted(slices.Values(topics)))
}

// AddStarts makes groups start at the source's log start offset in every partition of their topics where they would have no
// offset there, or a lower one. That includes share groups, because the source would treat the partition as older than the
// group. `starts` holds the source's log start offsets for the topics from StartTopics.
func (g Groups) AddStarts(resets []GroupReset, starts mirrorsource.Offsets) error {
	there := mirrorsource.ByName(g.There)
	for i := range resets {
		m := &resets[i]
		decided := map[kafka.TopicPartition]bool{}
		for _, x := range slices.Concat(m.Offsets, m.Starts) {
			decided[kafka.TopicPartition{Topic: x.Topic, Partition: x.Partition}] = true
		}
		for _, list := range [][]Offset{m.Offsets, m.Starts, m.Unverified} {
			for k, x := range list {
				list[k].There = max(x.There, starts.Of(x.Topic, x.Partition))
			}
		}
		for _, topic := range m.topics {
			for index, start := range starts[topic] {
				switch at := (kafka.TopicPartition{Topic: topic, Partition: kafka.PartitionIndex(index)}); {
				case slices.Contains(m.Unmatched, topic):
				case start == resume.None:
					return mirrorsource.Errorf(mirrorsource.NoLeader, "the source does not tell the start of %s, which group %s needs",
						at, m.Group)
				case !decided[at]:
					m.addStart(at, there.OffsetAt(m.Group, topic, at.Partition), start)
				}
			}
		}
		m.Subscribed = slices.DeleteFunc(m.Subscribed, func(topic string) bool { return len(starts[topic]) > 0 })
	}
	return nil
}

// addStart gives the group the log start offset of a partition, unless its offset `was` will do.
func (m *GroupReset) addStart(at kafka.TopicPartition, was, start kafka.Offset) {
	if step := resume.Decide(resume.Facts{Offset: resume.None, Current: was, Start: start}); step.Action == resume.Commit {
		m.Starts = append(m.Starts, Offset{Topic: at.Topic, Partition: at.Partition, Here: resume.None, There: step.To, Was: was})
	}
}
