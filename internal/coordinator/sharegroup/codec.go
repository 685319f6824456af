package sharegroup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// The key types of share group records in __consumer_offsets. They are specific to Holdfast and far from Kafka's
// numbers. Kafka's tools skip key types that they do not know.
const (
	keyGroup = 10_001 + iota
	keyMember
	keyTopic
	keyState
)

const valueVersion = 0

// partitionsMax is a sanity limit for decoded partition counts. No topic has that many partitions.
const partitionsMax = 1 << 24

// entry is a decoded share group record of __consumer_offsets. An entry whose value is nil is a tombstone.
type entry interface {
	key() []byte
	value() []byte
	apply(t *Table, seq effect.Seq)
}

func beginKey(kind int16, group string) []byte {
	return bin.AppendString(bin.AppendInt16(make([]byte, 0, 64+len(group)), kind), group, false)
}

func beginValue(size int) []byte { return bin.AppendInt16(make([]byte, 0, 32+size), valueVersion) }

func (x topicSize) append(dst []byte) []byte {
	return bin.AppendInt32(bin.AppendUUID(dst, x.id), int32(x.partitions))
}

func readTopicSize(r *bin.Reader) topicSize {
	x := topicSize{r.UUID(), int(r.Int32())}
	if x.partitions < 0 || x.partitions > partitionsMax {
		r.Fail(errors.New("an impossible number of partitions"))
	}
	return x
}

type groupEntry struct {
	name  string
	epoch int32 // epoch is 0 in a tombstone.
}

func (e groupEntry) key() []byte { return beginKey(keyGroup, e.name) }

func (e groupEntry) value() []byte {
	if e.epoch == 0 {
		return nil
	}
	return bin.AppendInt32(beginValue(0), e.epoch)
}

func (e groupEntry) apply(t *Table, _ effect.Seq) {
	g := t.getOrCreate(e.name)
	g.epoch = e.epoch
	t.removeIfEmpty(g)
}

type memberKey struct{ group, id string }

type memberEntry struct {
	memberKey
	m *member
}

func (e memberEntry) key() []byte { return bin.AppendString(beginKey(keyMember, e.group), e.id, false) }

func (e memberEntry) value() []byte {
	m := e.m
	if m == nil {
		return nil
	}
	dst := bin.AppendInt32(bin.AppendInt32(beginValue(256), m.epoch), m.previous)
	for _, s := range []string{m.ClientID, m.Host, string(m.Principal), m.rack} {
		dst = bin.AppendString(dst, s, true)
	}
	dst = bin.AppendCount(dst, len(m.topics), true)
	for _, name := range m.topics {
		dst = bin.AppendString(dst, name, true)
	}
	dst = bin.AppendCount(dst, len(m.assigned), true)
	for _, x := range m.assigned {
		dst = x.append(dst)
	}
	return dst
}

func readMember(r *bin.Reader) *member {
	m := &member{epoch: r.Int32(), previous: r.Int32()}
	m.ClientID, m.Host, m.Principal, m.rack = r.String(true), r.String(true), kafka.Principal(r.String(true)), r.String(true)
	for n := r.Count(true, 1); n > 0 && r.OK(); n-- {
		m.topics = append(m.topics, r.String(true))
	}
	for n := r.Count(true, 20); n > 0 && r.OK(); n-- {
		m.assigned = append(m.assigned, readTopicSize(r))
	}
	return m
}

func (e memberEntry) apply(t *Table, seq effect.Seq) {
	g := t.getOrCreate(e.group)
	if old := g.members[e.id]; old != nil {
		t.weight.Members -= old.weight()
		delete(g.members, e.id)
	}
	if e.m != nil {
		t.weight.Members += e.m.weight()
		g.members[e.id], e.m.seq = e.m, seq
	}
	t.removeIfEmpty(g)
}

type topicEntry struct {
	group, topic string
	first        *topicSize
}

func (e topicEntry) key() []byte {
	return bin.AppendString(beginKey(keyTopic, e.group), e.topic, false)
}

func (e topicEntry) value() []byte {
	if e.first == nil {
		return nil
	}
	return e.first.append(beginValue(0))
}

func (e topicEntry) apply(t *Table, _ effect.Seq) {
	g := t.getOrCreate(e.group)
	before := len(g.topics)
	delete(g.topics, e.topic)
	if e.first != nil {
		g.topics[e.topic], t.topicAdded = *e.first, true
	}
	t.weight.States += int64((len(g.topics) - before) * (topicWeight + len(e.topic)))
	t.removeIfEmpty(g)
}

type stateKey struct {
	group string
	id    kafka.TopicIDPartition
}

type stateEntry struct {
	stateKey
	x *state
}

func (e stateEntry) key() []byte {
	return bin.AppendInt32(bin.AppendUUID(beginKey(keyState, e.group), e.id.TopicID), int32(e.id.Partition))
}

func (e stateEntry) value() []byte {
	if e.x == nil {
		return nil
	}
	dst := bin.AppendInt32(beginValue(len(e.x.stored)), int32(e.x.fence))
	dst = bin.AppendInt64(bin.AppendInt64(dst, e.x.token), e.x.number)
	return append(dst, e.x.stored...)
}

func readState(r *bin.Reader) *state {
	x := &state{fence: kafka.LeaderEpoch(r.Int32()), token: r.Int64(), number: r.Int64()}
	x.stored = bytes.Clone(r.Span(r.Left()))
	if err := sharepartition.Check(x.stored); err != nil {
		r.Fail(err)
	}
	return x
}

func (e stateEntry) apply(t *Table, seq effect.Seq) {
	g := t.getOrCreate(e.group)
	if old := g.states[e.id]; old != nil {
		t.weight.States -= old.weight()
	}
	if e.x == nil {
		delete(g.states, e.id)
		t.removeIfEmpty(g)
		return
	}
	t.weight.States += e.x.weight()
	g.states[e.id], e.x.seq = e.x, seq
}

// OwnsKey reports whether a record key of __consumer_offsets has one of the share group key types.
func OwnsKey(key []byte) bool {
	return len(key) >= 2 && binary.BigEndian.Uint16(key) >= keyGroup && binary.BigEndian.Uint16(key) <= keyState
}

// Replay applies a record for whose key OwnsKey is true. An unknown value version is an error, because a
// share-partition that loses its state would skip records. `written` is the record's timestamp.
func (t *Table) Replay(record effect.Record, written kafka.Timestamp) error {
	k, v, has := bin.NewReader(record.Key), bin.NewReader(record.Value), record.Value != nil
	kind, name := k.Int16(), k.String(false)
	if has {
		if version := v.Int16(); version != valueVersion {
			return fmt.Errorf("a record of share group %q has version %d, which only a newer broker reads", name, version)
		}
	}
	var e entry
	switch kind {
	case keyGroup:
		e = groupEntry{name, readIf(has, &v, (*bin.Reader).Int32)}
	case keyMember:
		e = memberEntry{memberKey{name, k.String(false)}, readIf(has, &v, readMember)}
	case keyTopic:
		e = topicEntry{name, k.String(false), readIf(has, &v, func(r *bin.Reader) *topicSize { return new(readTopicSize(r)) })}
	default:
		id := kafka.TopicIDPartition{TopicID: k.UUID(), Partition: kafka.PartitionIndex(k.Int32())}
		e = stateEntry{stateKey{name, id}, readIf(has, &v, readState)}
	}
	if err := errors.Join(k.Done(), v.Done()); err != nil {
		return err
	}
	t.apply(e, 0, written)
	return nil
}

func readIf[T any](has bool, r *bin.Reader, read func(*bin.Reader) T) (value T) {
	if has {
		return read(r)
	}
	return value
}
