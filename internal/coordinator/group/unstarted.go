package group

import (
	"maps"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// In a recreated topic or an added partition, a group's members begin at the log start although the group has no offset
// there (see beginsAtStart). Backups, mirrors and lags need that implied offset also while the group has no members.

// unstartedOf returns the partitions in which the group has no offset, and in which members that subscribe to the topic
// would begin at the log start. It leaves out the topics that the current members do not subscribe to.
func (m *Machine) unstartedOf(g *group) (list []wire.OffsetFetchResponseGroupUnstarted) {
	catalog := m.catalog()
	if catalog == nil || g.consumer == nil && g.protocolType != consumerProtocol && g.protocolType != "" {
		return nil
	}
	wasDeleted := map[string]bool{} // has an entry for each topic name that the group is known to have read
	for _, name := range slices.Concat(m.restarts.earlierNames[g.name], slices.Collect(maps.Keys(g.offsets))) {
		wasDeleted[name] = false
	}
	for id := range g.places {
		if s := m.topicState(id); s.Name != "" {
			wasDeleted[s.Name] = wasDeleted[s.Name] || s.Deleted && g.hasOffsetsOf(id)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wasDeleted)) {
		id := catalog.ID(name)
		if id.IsZero() || g.phase != empty && !g.subscribes(name) {
			continue
		}
		first := m.firstAddedFor(g, id)
		if wasDeleted[name] || m.hasReplacedOffset(g, name, id) {
			first = 0
		}
		topic := wire.OffsetFetchResponseGroupUnstarted{Topic: name}
		for p, end := first, m.topicState(id).Partitions; int32(p) < end; p++ {
			if _, there := g.stored(kafka.TopicIDPartition{TopicID: id, Partition: p}); !there {
				topic.Partitions = append(topic.Partitions, int32(p))
			}
		}
		if len(topic.Partitions) > 0 {
			list = append(list, topic)
		}
	}
	return list
}

// appendUnstarted appends the offset 0 for each partition of unstartedOf.
func (m *Machine) appendUnstarted(all []Committed, g *group) []Committed {
	for _, t := range m.unstartedOf(g) {
		id := m.catalog().ID(t.Topic)
		for _, p := range t.Partitions {
			at := kafka.TopicIDPartition{TopicID: id, Partition: kafka.PartitionIndex(p)}
			all = append(all, Committed{Group: g.name, TopicIDPartition: at, Unstarted: true})
		}
	}
	return all
}

// purgedGroups returns the groups that ended when their topics were purged, and that would read a recreated topic from its
// start. The results are empty groups, sorted by name.
func (m *Machine) purgedGroups() (list []*group) {
	for _, name := range slices.Sorted(maps.Keys(m.restarts.earlierNames)) {
		if m.groups[name] != nil || m.shares.owns(name) {
			continue
		}
		if g := newGroup(name); len(m.unstartedOf(g)) > 0 {
			list = append(list, g)
		}
	}
	return list
}
