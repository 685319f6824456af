package returns

import (
	"slices"

	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// awaited are the topics that a share group reads here and not at the source, and gets no offset in.
func awaited(here, there source.Group, given []Offset) (topics []string) {
	has := map[string]bool{}
	for _, x := range given {
		has[x.Topic] = true
	}
	for _, topic := range here.Queues {
		if !has[topic] && !slices.Contains(there.Queues, topic) {
			topics = append(topics, topic)
		}
	}
	return topics
}

// Queues are the topics that the share groups among the moves read, each once.
func (g Groups) Queues(moves []Move) (topics []string) {
	here := byName(g.Here)
	for _, m := range moves {
		topics = append(topics, here[m.Group].Queues...)
	}
	return slices.Compact(slices.Sorted(slices.Values(topics)))
}

// AddStarts has the share groups begin at the source's log start wherever they would have no offset there. Here they read a partition
// that comes later from its start, and at the source they would take it for one that was there before them, and begin at "latest".
// starts are those of the Queues that the source has.
func (g Groups) AddStarts(moves []Move, starts source.Offsets) {
	here, there := byName(g.Here), byName(g.There)
	for i := range moves {
		m := &moves[i]
		has := offsetsOf(there[m.Group])
		for _, x := range m.Offsets {
			has[kafka.TopicPartition{Topic: x.Topic, Partition: x.Partition}] = x.There
		}
		for _, topic := range here[m.Group].Queues {
			for index, start := range starts[topic] {
				at := kafka.TopicPartition{Topic: topic, Partition: kafka.PartitionIndex(index)}
				if _, is := has[at]; !is && !slices.Contains(m.Unmatched, topic) {
					x := Offset{Topic: topic, Partition: at.Partition, Here: kafka.NoOffset, There: start, Was: kafka.NoOffset}
					m.Starts = append(m.Starts, x)
				}
			}
		}
		m.Awaited = slices.DeleteFunc(m.Awaited, func(topic string) bool { return len(starts[topic]) > 0 })
	}
}
