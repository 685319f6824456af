package group

import (
	"iter"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// The record key of an offset contains the topic name, and the value contains the topic id. A deleted topic
// releases its name and may be undeleted under another name. Offsets are therefore looked up by topic id, under
// whichever key they are stored. Two rules keep the offsets of different topics apart:
//
//   - A group's committed and pending offsets for one partition of one topic id are stored under a single key.
//   - A key holds the offsets of at most one topic that is still in the metadata.
//
// A commit uses the key that the partition already has. The first commit uses the topic's name or, if that key is
// taken, "~" followed by the topic id. The offset is later moved to the topic's name. The move helps programs that
// read the log, and shows under which name the group last committed (see carry_over.go). No OffsetFetch result
// depends on the move.

// Catalog is an immutable view of the topics in the local metadata. The view may be stale.
type Catalog interface {
	// Topic returns the state of the topic with the given id.
	Topic(kafka.TopicID) TopicState
	// ID returns the id of the topic that clients see under `name`, or the zero id if there is no such topic.
	ID(name string) kafka.TopicID
	// Deleted iterates over the ids and former names of the deleted topics that can still be undeleted.
	Deleted() iter.Seq2[kafka.TopicID, string]
}

// TopicState is the part of a topic's metadata that affects committed offsets. It is the zero value for an unknown
// topic.
type TopicState struct {
	Name    string // the topic's current name, or its last name if it is deleted
	Deleted bool
	// Held is true if the topic's offsets must not expire, for example because the topic is deleted or was recently
	// undeleted.
	Held bool
	// ListsGroup reports whether the topic lists a group in retention.groups. The offsets of such a group do not
	// expire. ListsGroup is nil if the topic lists no groups.
	ListsGroup func(group string) bool
	// Partitions is the number of partitions. FirstAdded is the index of the first partition that was added to the
	// existing topic, or 0 if none is known.
	Partitions int32
	FirstAdded kafka.PartitionIndex
}

// catalog returns the current view of the topics. It returns nil if topics cannot be undeleted, in which case a
// topic never changes its name.
func (m *Machine) catalog() Catalog {
	if m.settings.Catalog == nil {
		return nil
	}
	return m.settings.Catalog()
}

func (m *Machine) topicState(id kafka.TopicID) TopicState {
	if c := m.catalog(); c != nil {
		return c.Topic(id)
	}
	return TopicState{}
}

// idMark is the prefix of offset keys that hold a topic id in place of a topic name. No valid topic name starts
// with this prefix.
const idMark = "~"

func keyOfID(id kafka.TopicID, p kafka.PartitionIndex) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: idMark + id.String(), Partition: p}
}

// keyNames maps a topic id to the topic names in the keys under which any group of the machine stores offsets of
// that topic. Nearly always there is exactly one name.
type keyNames map[kafka.TopicID][]keyName

type keyName struct {
	name    string
	offsets int
}

// count adds `by` to the number of offsets of the topic `id` that are stored under `name`, and removes the name
// when the number reaches zero.
func (x keyNames) count(id kafka.TopicID, name string, by int) {
	list := x[id]
	i := slices.IndexFunc(list, func(p keyName) bool { return p.name == name })
	switch {
	case i < 0:
		x[id] = append(list, keyName{name, by})
	case list[i].offsets+by > 0:
		list[i].offsets += by
	case len(list) > 1:
		x[id] = slices.Delete(list, i, i+1)
	default:
		delete(x, id)
	}
}

// each calls `yield` with the committed offset of partition p, if any, and then with each pending offset. t may be
// nil.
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

// find returns the key under which the group stores offsets for partition p of the topic `id`. Two such keys can
// exist only if the log has lost records. The key with the later commit is then returned.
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

// keyFor returns the key under which the group's next offset commit for a partition must be stored.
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

// isTaken reports whether `key` holds an offset of a topic other than `id` that may still exist or be undeleted.
func (m *Machine) isTaken(g *group, key kafka.TopicPartition, id kafka.TopicID) (taken bool) {
	g.offsets[key.Topic].each(key.Partition, func(c committed) { taken = taken || c.topicID != id && m.mayExist(c.topicID) })
	return taken
}

// mayExist reports whether the topic `id` is in the metadata, deleted or not, or may be missing only because the
// local metadata is not current yet.
func (m *Machine) mayExist(id kafka.TopicID) bool {
	c, around := m.catalog(), m.settings.Surroundings
	return c != nil && !id.IsZero() && (c.Topic(id).Name != "" || around != nil && !around.Moment().Current)
}

// moveToName moves the offset stored under the key `from` to the key with the topic's name. An offset of another
// topic that occupies that key is moved to a key with its own topic id. Nothing moves while either key has pending
// offsets, which a new record would supersede, or while space is short. Every expiry sweep tries again.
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
	delete(o.restarts.resumed, carryOverKeyOf(g.name, c.topicID[:], from.Partition))
}

// hasRoomToMove reports whether, after writing `moves`, the batch would be at most half full and the machine within
// its memory limit.
func (o *operation) hasRoomToMove(g *group, moves []offsetEntry) bool {
	// recordMost bounds the size of an offset record with the longest topic name, not counting the group id and the
	// commit metadata.
	const recordMost = 512
	size, more := o.bytes+recordMost+len(g.name), 0
	for _, e := range moves {
		size += recordMost + len(g.name) + len(e.value.metadata)
		if g.offsets[e.tp.Topic] == nil {
			more += topicWeight + len(e.tp.Topic) + len(g.name)
		}
	}
	return 2*size <= o.settings.MaxBatchBytes && (more == 0 || o.weight.Offsets <= o.limit.Offsets-int64(more))
}

// listedAs returns the topic name to show for an offset of the topic `id` that is stored under `key`. It returns ""
// if the offset must be hidden, for example because the topic is deleted.
func listedAs(catalog Catalog, key string, id kafka.TopicID) string {
	var s TopicState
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

// hasOffsetsOf reports whether the group has any committed or pending offset in the topic `id`.
func (g *group) hasOffsetsOf(id kafka.TopicID) bool {
	for range g.offsetsOf(id) {
		return true
	}
	return false
}
