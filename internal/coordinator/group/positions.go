package group

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Positions returns a group's committed offsets to a partition leader whose retention waits for the group. For a
// share group, it returns the share-partition start offsets. Offsets that lack the topic's id or still need a
// truncation check are reported as absent.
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
			if !m.isUnverified(g, id) {
				c = g.lowestOffset(id.TopicID, id.Partition)
			}
		} else if x, found := m.shares.table.State(q.Group, id); found {
			c = committed{offset: x.Start, leaderEpoch: x.Epoch}
		}
		answer.Positions[i] = wire.FindPositionsResponseGroupPosition{Offset: int64(c.offset), LeaderEpoch: int32(c.leaderEpoch)}
	}
	return Read[wire.FindPositionsResponseGroup]{After: m.seq, Value: answer}
}

// lowestOffset returns the group's committed offset for a partition, or a pending transactional offset if that is
// lower, because the transaction may commit at any moment.
func (g *group) lowestOffset(id kafka.TopicID, p kafka.PartitionIndex) committed {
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

// Committed is one committed offset of a group, in the form that backups use.
type Committed struct {
	Group string
	kafka.TopicIDPartition
	Offset   kafka.Offset
	Metadata string
	Share    bool // true if Offset is the start offset of a share-partition
	// Unstarted is true if the group has committed nothing in the partition, and would begin at its log start. Offset is then 0.
	Unstarted bool
	// ShareTopics lists all topics that a share group subscribes to. An entry with this field set names no
	// partition, and its Offset is kafka.NoOffset.
	ShareTopics []string
}

// Committed returns the committed offsets of all groups, including offsets in deleted topics but not those of open
// transactions. The offsets will be applied to other logs, where a truncation check is impossible. An unverified
// offset is therefore lowered to the smallest value that the check could give.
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
			if meant, unverified := log.needsCheck(c); unverified {
				if log.mayPredatePromotion(c) {
					c.offset = log.ForcePromotedEnd
				}
				c.offset = log.safeOffset(c.offset, meant)
			}
			all = append(all, Committed{Group: name, TopicIDPartition: id, Offset: c.offset, Metadata: c.metadata})
		}
		all = m.appendUnstarted(all, g)
	}
	for _, g := range m.purgedGroups() {
		all = m.appendUnstarted(all, g)
	}
	for _, g := range m.shares.table.Summaries() {
		all = append(all, m.shares.committed(g.Group)...)
	}
	return Read[[]Committed]{After: m.seq, Value: all}
}

func (c *Shares) committed(name string) (all []Committed) {
	for _, x := range c.table.States(name) {
		log, _ := c.m.logOf(x.TopicIDPartition)
		all = append(all, Committed{Group: name, TopicIDPartition: x.TopicIDPartition, Offset: log.safeOffset(x.Start, x.Epoch),
			Share: true})
	}
	if queues := c.table.Subscriptions(name); len(queues) > 0 {
		all = append(all, Committed{Group: name, Offset: kafka.NoOffset, Share: true, ShareTopics: queues})
	}
	return all
}
