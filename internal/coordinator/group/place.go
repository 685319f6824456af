package group

import (
	"iter"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// The key of an offset has the name of a topic, and its value the id. A deleted topic gives up its name, and may come back
// under another. So offsets are found by id, wherever they lie, and two rules keep them apart:
//
//   - What a group has for one partition of one topic id, committed or pending, lies under one key.
//   - One key has the offsets of one topic at most that is still in the metadata.
//
// A commit goes where its partition lies already; the first one goes under the topic's name or, if that is taken, under
// "~" and the id. Moving it to the name afterwards serves programs that read the log, and tells under which name the group has
// committed last (see restart.go). No offset that is told depends on it.

// Catalog is what the metadata here says of topics. It may be behind, and it does not change.
type Catalog interface {
	// Topic describes the topic of an id.
	Topic(kafka.TopicID) Standing
	// ID is that of the topic that clients reach by a name; zero: there is none.
	ID(name string) kafka.TopicID
	// Deleted goes over the topics that are deleted and can come back, with the names that they had.
	Deleted() iter.Seq2[kafka.TopicID, string]
}

// Standing is how a topic stands in the metadata. It is zero for one that is not there.
type Standing struct {
	Name    string // that it has, or had until it was deleted
	Deleted bool
	Held    bool // it is deleted, or has come back a short while ago: its offsets do not expire
	// Waits reports whether the topic names a group in retention.groups, whose offsets do not expire either. Nil: it names none.
	Waits func(group string) bool
}

// catalog is nil where deletions are final, so that a topic has one name for life.
func (m *Machine) catalog() Catalog {
	if m.settings.Catalog == nil {
		return nil
	}
	return m.settings.Catalog()
}

func (m *Machine) standing(id kafka.TopicID) Standing {
	if c := m.catalog(); c != nil {
		return c.Topic(id)
	}
	return Standing{}
}

// idMark begins the keys that stand for a topic id. No topic has such a name.
const idMark = "~"

func keyOfID(id kafka.TopicID, p kafka.PartitionIndex) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: idMark + id.String(), Partition: p}
}

// places has, for each topic id, the names under which any group of a machine has offsets of it. Nearly always that is one.
type places map[kafka.TopicID][]place

type place struct {
	name    string
	offsets int
}

// count notes that an offset has come or gone.
func (x places) count(id kafka.TopicID, name string, by int) {
	list := x[id]
	i := slices.IndexFunc(list, func(p place) bool { return p.name == name })
	switch {
	case i < 0:
		x[id] = append(list, place{name, by})
	case list[i].offsets+by > 0:
		list[i].offsets += by
	case len(list) > 1:
		x[id] = slices.Delete(list, i, i+1)
	default:
		delete(x, id)
	}
}

// each goes over the offset of a partition, then the pending ones. t may be nil.
func (t *topicOffsets) each(p kafka.PartitionIndex, yield func(committed)) {
	if t == nil {
		return
	}
	if c, there := t.partitions[p]; there {
		yield(c)
	}
	for i := range t.pending[p] {
		yield(t.pending[p][i].committed)
	}
}

// find says where the group has offsets of a partition of a topic id. Only a log that has given up records can have them
// under two keys; then the later commit counts.
func (g *group) find(id kafka.TopicID, p kafka.PartitionIndex) (key kafka.TopicPartition, found bool) {
	if id.IsZero() {
		return key, false
	}
	var latest kafka.Timestamp
	for _, at := range g.places[id] {
		g.offsets[at.name].each(p, func(c committed) {
			if c.topicID == id && (!found || c.at > latest) {
				key, found, latest = kafka.TopicPartition{Topic: at.name, Partition: p}, true, c.at
			}
		})
	}
	return key, found
}

// keyFor is the key of the next offset of a partition of a topic.
func (m *Machine) keyFor(g *group, name string, id kafka.TopicID, partition int32) kafka.TopicPartition {
	p := kafka.PartitionIndex(partition)
	if key, found := g.find(id, p); found {
		return key
	}
	if key := (kafka.TopicPartition{Topic: name, Partition: p}); id.IsZero() || !m.isTaken(g, key, id) {
		return key
	}
	return keyOfID(id, p)
}

// isTaken reports whether a key has an offset of another topic than id that may still be wanted.
func (m *Machine) isTaken(g *group, key kafka.TopicPartition, id kafka.TopicID) (taken bool) {
	g.offsets[key.Topic].each(key.Partition, func(c committed) { taken = taken || c.topicID != id && m.mayExist(c.topicID) })
	return taken
}

// mayExist: metadata that is older than the log may not have heard of a topic yet.
func (m *Machine) mayExist(id kafka.TopicID) bool {
	c, around := m.catalog(), m.settings.Surroundings
	return c != nil && !id.IsZero() && (c.Topic(id).Name != "" || around != nil && !around.Moment().Current)
}

// moveToName brings an offset under the name of its topic, and the one that lies there under its id. It leaves both alone
// while either key has pending offsets, which a later record would end, and where room is short. Each sweep tries again.
func (o *operation) moveToName(g *group, from kafka.TopicPartition, name string) {
	to := kafka.TopicPartition{Topic: name, Partition: from.Partition}
	if from == to || len(g.offsets[from.Topic].pendingAt(from.Partition))+len(g.offsets[name].pendingAt(to.Partition)) > 0 {
		return
	}
	c := g.offsets[from.Topic].partitions[from.Partition]
	if key, _ := g.find(c.topicID, from.Partition); key != from {
		return
	}
	var moves []offsetEntry
	if o.isTaken(g, to, c.topicID) {
		other := g.offsets[name].partitions[to.Partition]
		if key, _ := g.find(other.topicID, to.Partition); key == to {
			moves = append(moves, offsetEntry{tp: keyOfID(other.topicID, to.Partition), value: other})
		}
	}
	moves = append(moves, offsetEntry{tp: to, value: c})
	if !o.hasRoomToMove(g, moves) {
		return
	}
	for _, e := range moves {
		o.record(encodeOffsetKey(g.name, e.tp), encodeOffset(e.value))
		g.keep(e.tp, e.value)
	}
	o.record(encodeOffsetKey(g.name, from), nil)
	g.forget(from)
	delete(o.restarts.resumed, restartKeyOf(g.name, c.topicID[:], from.Partition))
}

// hasRoomToMove reports whether the batch stays half empty, and the machine within its limit.
func (o *operation) hasRoomToMove(g *group, moves []offsetEntry) bool {
	const recordMost = 512 // with the longest name of a topic, without the group's and the metadata
	size, more := o.bytes+recordMost+len(g.name), 0
	for _, e := range moves {
		size += recordMost + len(g.name) + len(e.value.metadata)
		if g.offsets[e.tp.Topic] == nil {
			more += topicWeight + len(e.tp.Topic) + len(g.name)
		}
	}
	return 2*size <= o.settings.MaxBatchBytes && (more == 0 || o.weight.Offsets <= o.limit.Offsets-int64(more))
}

// listedAs is the name that an offset of a topic id is listed under; empty: it is not listed.
func listedAs(catalog Catalog, key string, id kafka.TopicID) string {
	var s Standing
	if catalog != nil {
		s = catalog.Topic(id)
	}
	switch {
	case s.Deleted, s.Name == "" && strings.HasPrefix(key, idMark):
		return ""
	case s.Name == "":
		return key
	}
	return s.Name
}

// hasOffsetsOf reports whether the group has any offset of a topic id.
func (g *group) hasOffsetsOf(id kafka.TopicID) bool {
	for _, at := range g.places[id] {
		t := g.offsets[at.name]
		if t == nil {
			continue
		}
		for _, c := range t.partitions {
			if c.topicID == id {
				return true
			}
		}
		for _, list := range t.pending {
			if slices.ContainsFunc(list, func(p pendingOffset) bool { return p.topicID == id }) {
				return true
			}
		}
	}
	return false
}
