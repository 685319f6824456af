package group

import (
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
)

// Summary is what a dashboard shows of a group. It may be ahead of what is
// committed by what is under way: it answers no client.
type Summary struct {
	Group, State string
	Members      int
	Offsets      []Position
}

// Position is where a group has come to in one partition.
type Position struct {
	kafka.TopicPartition
	TopicID kafka.TopicID // zero: not known
	Offset  kafka.Offset
}

// Summaries lists the groups of this partition by name, with at most so many
// positions in all; hidden is how many more there are.
func (m *Machine) Summaries(most int) (all []Summary, hidden int) {
	catalog := m.catalog()
	for _, name := range m.names() {
		g := m.groups[name]
		s := Summary{Group: name}
		_, s.State, s.Members = g.shown()
		for _, tp := range g.partitions() {
			c := g.offsets[tp.Topic].partitions[tp.Partition]
			if tp.Topic = listedAs(catalog, tp.Topic, c.topicID); tp.Topic == "" {
				continue
			}
			if most == 0 {
				hidden++
				continue
			}
			most--
			s.Offsets = append(s.Offsets, Position{TopicPartition: tp, TopicID: c.topicID, Offset: c.offset})
		}
		all = append(all, s)
	}
	for _, g := range m.shares.table.Summaries() {
		all = append(all, Summary{Group: g.Group, State: g.State, Members: g.Members})
	}
	return all, hidden
}

// EachGroup calls `visit` with the committed offsets of each consumer group, in no order. It leaves out the offsets in
// topics that do not exist, and sets every TopicID. The slice is valid only during the call.
func (m *Machine) EachGroup(visit func(name string, offsets []Position)) {
	catalog := m.catalog()
	if catalog == nil {
		return
	}
	var list []Position
	for name, g := range m.groups {
		list = list[:0]
		for key, offsets := range g.offsets {
			for index, c := range offsets.partitions {
				p := Position{TopicPartition: kafka.TopicPartition{Partition: index}, TopicID: c.topicID, Offset: c.offset}
				if p.TopicID.IsZero() {
					p.TopicID = catalog.ID(key)
				}
				if t := catalog.Topic(p.TopicID); t.Name != "" && !t.Deleted && c.offset >= 0 {
					p.Topic = t.Name
					list = append(list, p)
				}
			}
		}
		visit(name, list)
	}
}

// IsQuiet reports whether no group of this partition is between two generations, or moving partitions.
func (m *Machine) IsQuiet() bool {
	for _, g := range m.groups {
		if g.phase == preparing || g.phase == completing || g.phase == delegated && g.consumer.State() != groupconsumer.Stable {
			return false
		}
	}
	return true
}
