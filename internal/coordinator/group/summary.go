package group

import (
	"cmp"

	"holdfast/internal/coordinator/groupseries"
	"holdfast/internal/protocol/kafka"
)

// Position is where a group has come to in one partition.
type Position struct {
	kafka.TopicPartition
	TopicID kafka.TopicID // zero: not known
	Offset  kafka.Offset
}

// Activity calls `yield` for each consumer group, in no order, until it returns false. It reads no offset, and does
// not set IsNamed. All that it reports is in the log, so a new coordinator reports the same, except that compaction
// can make FirstAt later.
func (m *Machine) Activity(yield func(groupseries.Group) bool) {
	for name, g := range m.groups {
		members := 0
		if g.phase != empty { // Counting them would cost every abandoned group another read from memory.
			_, _, members = g.shown()
		}
		size := groupseries.Size{Topics: len(g.offsets), Offsets: g.commits.offsets}
		activeAt := max(g.since, g.commits.last)
		if !yield(groupseries.Group{Name: name, Members: members, ActiveAt: activeAt, FirstAt: cmp.Or(g.commits.first, activeAt),
			HadMembers: g.protocolType != "", Size: size}) {
			return
		}
	}
}

// Activity is like Machine.Activity, for the share groups.
func (c *Shares) Activity(yield func(groupseries.Group) bool) { c.table.Activity(yield) }

// AppendOffsets appends the committed offsets of a consumer group to `list`, in no order. They may include changes
// that are not committed yet, so they are for metrics and not for clients.
func (m *Machine) AppendOffsets(list []Position, name string) []Position {
	g, catalog := m.groups[name], m.catalog()
	if g == nil {
		return list
	}
	for key, offsets := range g.offsets {
		var id kafka.TopicID
		topic := listedAs(catalog, key, id)
		for index, c := range offsets.partitions {
			if c.topicID != id {
				id, topic = c.topicID, listedAs(catalog, key, c.topicID)
			}
			if topic != "" {
				list = append(list, Position{kafka.TopicPartition{Topic: topic, Partition: index}, id, c.offset})
			}
		}
	}
	return list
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
		if g.phase == preparing || g.phase == completing || g.phase == delegated && g.consumer.IsRebalancing() {
			return false
		}
	}
	return true
}
