package group

import "holdfast/internal/protocol/kafka"

// RaiseToLastCommits raises the time of each topic in `last` to that of the latest commit of any group in the topic. It adds
// no topic to the map.
func (m *Machine) RaiseToLastCommits(last map[kafka.TopicID]kafka.Timestamp) {
	keys := map[string]bool{}
	for id := range last {
		for _, at := range m.places[id] {
			keys[at.name] = true
		}
	}
	if len(keys) == 0 {
		return
	}
	for _, g := range m.groups {
		for key, offsets := range g.offsets {
			if !keys[key] {
				continue
			}
			for _, c := range offsets.partitions {
				if at, isWanted := last[c.topicID]; isWanted {
					last[c.topicID] = max(at, c.at)
				}
			}
		}
	}
}

// DeletedTopicsOf returns the set of deleted topics in which the named group has committed offsets.
func (m *Machine) DeletedTopicsOf(name string) map[kafka.TopicID]bool {
	g, catalog := m.groups[name], m.catalog()
	if g == nil || catalog == nil {
		return nil
	}
	deleted := map[kafka.TopicID]bool{}
	for _, offsets := range g.offsets {
		for _, c := range offsets.partitions {
			if catalog.Topic(c.topicID).Deleted {
				deleted[c.topicID] = true
			}
		}
	}
	return deleted
}
