package group

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Positions tells a leader how far a group has released its partitions. An offset counts only with the id of its topic.
func (m *Machine) Positions(q *wire.FindPositionsRequestGroup) Read[wire.FindPositionsResponseGroup] {
	g := m.groups[q.Group]
	answer := wire.FindPositionsResponseGroup{Exists: g != nil || m.shares.owns(q.Group)}
	if !answer.Exists {
		return Read[wire.FindPositionsResponseGroup]{After: m.seq, Value: answer}
	}
	answer.Positions = make([]wire.FindPositionsResponseGroupPosition, len(q.Partitions))
	for i, p := range q.Partitions {
		id := kafka.TopicIDPartition{TopicID: p.TopicID, Partition: kafka.PartitionIndex(p.Partition)}
		c := committed{offset: kafka.NoOffset, leaderEpoch: kafka.NoLeaderEpoch}
		if g != nil {
			if !m.isDoubted(g, id) {
				c = g.position(id.TopicID, id.Partition)
			}
		} else if x, found := m.shares.table.State(q.Group, id); found {
			c = committed{offset: x.Start, leaderEpoch: x.Epoch}
		}
		answer.Positions[i] = wire.FindPositionsResponseGroupPosition{Offset: int64(c.offset), LeaderEpoch: int32(c.leaderEpoch)}
	}
	return Read[wire.FindPositionsResponseGroup]{After: m.seq, Value: answer}
}

// position is the committed offset, or one that is pending and lower: its transaction may commit at any moment.
func (g *group) position(id kafka.TopicID, p kafka.PartitionIndex) committed {
	none := committed{offset: kafka.NoOffset, leaderEpoch: kafka.NoLeaderEpoch}
	key, found := g.find(id, p)
	if !found {
		return none
	}
	offsets := g.offsets[key.Topic]
	least, there := offsets.partitions[p]
	if !there || least.topicID != id {
		return none
	}
	offsets.each(p, func(c committed) {
		if c.topicID == id && c.offset < least.offset {
			least = c
		}
	})
	return least
}

// Committed is one offset of a group.
type Committed struct {
	Group string
	kafka.TopicIDPartition
	Offset   kafka.Offset
	Metadata string
	Share    bool // it is the start offset of a share group
	// Queues are all topics that a share group reads. Such an entry has no partition, and NoOffset.
	Queues []string
}

// Committed lists all of them, group by group, also those of deleted topics. None of an open transaction is among them.
// They go into other logs, where no doubt about them could be settled, so one that is in doubt is given as low as it may turn out.
func (m *Machine) Committed() Read[[]Committed] {
	var all []Committed
	catalog := m.catalog()
	for _, name := range m.names() {
		g := m.groups[name]
		for _, tp := range g.partitions() {
			c := g.offsets[tp.Topic].partitions[tp.Partition]
			id := kafka.TopicIDPartition{TopicID: c.topicID, Partition: tp.Partition}
			if id.TopicID.IsZero() && catalog != nil {
				id.TopicID = catalog.ID(tp.Topic)
			}
			log, _ := m.logOf(id)
			if meant, doubted := log.doubts(c); doubted {
				if log.mayBeInherited(c) {
					c.offset = log.OpenedEnd
				}
				c.offset = log.surely(c.offset, meant)
			}
			all = append(all, Committed{Group: name, TopicIDPartition: id, Offset: c.offset, Metadata: c.metadata})
		}
	}
	for _, g := range m.shares.table.Summaries() {
		all = append(all, m.shares.committed(g.Group)...)
	}
	return Read[[]Committed]{After: m.seq, Value: all}
}

func (c *Shares) committed(name string) (all []Committed) {
	for _, x := range c.table.States(name) {
		log, _ := c.m.logOf(x.TopicIDPartition)
		all = append(all, Committed{Group: name, TopicIDPartition: x.TopicIDPartition, Offset: log.surely(x.Start, x.Epoch), Share: true})
	}
	if queues := c.table.Subscriptions(name); len(queues) > 0 {
		all = append(all, Committed{Group: name, Offset: kafka.NoOffset, Share: true, Queues: queues})
	}
	return all
}
