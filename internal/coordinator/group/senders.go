package group

import (
	"maps"
	"slices"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/protocol/kafka"
)

// NoteRequest adds the result of a heartbeat or a commit to the group's history, if the request names a current member,
// or is a commit to a group without members.
func (m *Machine) NoteRequest(now kafka.Timestamp, name string, r clienthistory.Request) Effects {
	o, g := m.begin(now), m.groups[name]
	from, ok := g.clientOf(r.Member)
	if m.shares.owns(name) {
		from, ok = m.shares.table.Client(name, r.Member)
	} else if (g == nil || g.phase == empty) && r.Member == "" && r.Kind == clienthistory.Commit {
		from, ok = clienthistory.Client{ClientID: r.ClientID, Host: r.Host}, validGroup(name)
	}
	if ok {
		m.history.AddRequest(name, o.wall, from, r)
	}
	return o.finish()
}

// clientOf returns the current member with an id. g may be nil.
func (g *group) clientOf(id string) (c clienthistory.Client, ok bool) {
	switch {
	case g == nil:
	case g.consumer != nil:
		return g.consumer.Client(id)
	case g.members[id] != nil:
		return g.members[id].client(), true
	}
	return c, false
}

// Senders returns the known users of a group's members, or the last consumer of a group without members. It also
// returns the sorted topics that the group subscribes to or has offsets in.
func (m *Machine) Senders(name string) (senders []clienthistory.Sender, topics []string) {
	members, topics := m.shares.table.Clients(name)
	if g := m.groups[name]; g != nil {
		members, topics = g.clients(), m.topicsUsedBy(g)
	}
	isMember := map[[2]string]bool{}
	for _, c := range members {
		isMember[[2]string{clienthistory.Clip(c.ClientID), c.Host}] = true
	}
	known := m.history.Senders(name)
	for i, s := range known {
		if isMember[[2]string{s.ClientID, s.Host}] || len(members) == 0 && i == len(known)-1 {
			senders = append(senders, s)
		}
	}
	slices.Sort(topics)
	return senders, slices.Compact(topics)
}

func (g *group) clients() (list []clienthistory.Client) {
	if g.consumer != nil {
		return slices.Collect(g.consumer.Clients)
	}
	for m := g.first; m != nil; m = m.next {
		list = append(list, m.client())
	}
	return list
}

// topicsUsedBy returns the topics that a group subscribes to or has offsets in, in no order and with repetitions.
func (m *Machine) topicsUsedBy(g *group) []string {
	topics, catalog := slices.Collect(maps.Keys(g.subscribed)), m.catalog()
	if g.consumer != nil {
		topics = g.consumer.SubscribedTopics()
	}
	for key, offsets := range g.offsets {
		for _, c := range offsets.partitions {
			if topic := listedAs(catalog, key, c.topicID); topic != "" {
				topics = append(topics, topic)
			}
		}
	}
	return topics
}
