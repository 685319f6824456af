package group

import (
	"maps"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// An offset that a transaction has written is pending until the transaction's marker comes. The value of a key is its
// committed record that is latest in the log, whichever marker came last: compaction keeps that one. So a record that
// counts, a tombstone too, ends the pending offsets before it, and their markers find nothing to do.

// pendingOffset is what one open transaction has written last for a partition.
type pendingOffset struct {
	committed
	producer effect.Producer
}

// offsetKey is the key of an offset's records.
type offsetKey struct {
	group string
	kafka.TopicPartition
}

// transactions are the producers that have pending offsets, with where those are.
type transactions map[kafka.ProducerID]map[offsetKey]struct{}

// What a pending offset takes beyond a committed one, with its entry in transactions,
// and the maps of a transaction and of a topic, which it may have to itself.
const pendingOffsetWeight = 1280

func pendingBytes(k offsetKey, c committed) int {
	return pendingOffsetWeight + offsetBytes(c) + len(k.group) + len(k.Topic)
}

// pendingAt are the pending offsets of a partition in the order of the log. t may be nil.
func (t *topicOffsets) pendingAt(p kafka.PartitionIndex) []pendingOffset {
	if t == nil {
		return nil
	}
	return t.pending[p]
}

func indexOfProducer(list []pendingOffset, id kafka.ProducerID) int {
	return slices.IndexFunc(list, func(p pendingOffset) bool { return p.producer.ID == id })
}

// add makes p the latest pending offset of a partition.
func (x transactions) add(g *group, tp kafka.TopicPartition, p pendingOffset) {
	if i := indexOfProducer(g.offsets[tp.Topic].pendingAt(tp.Partition), p.producer.ID); i >= 0 {
		x.remove(g, tp, i, i+1)
	}
	t, k := g.topic(tp.Topic), offsetKey{g.name, tp}
	if t.pending == nil {
		t.pending = map[kafka.PartitionIndex][]pendingOffset{}
	}
	t.pending[tp.Partition] = append(t.pending[tp.Partition], p)
	if x[p.producer.ID] == nil {
		x[p.producer.ID] = map[offsetKey]struct{}{}
	}
	x[p.producer.ID][k] = struct{}{}
	g.weigh(0, pendingBytes(k, p.committed))
	g.places.count(p.topicID, tp.Topic, 1)
}

// remove takes [from, to) out of the pending offsets of a partition.
func (x transactions) remove(g *group, tp kafka.TopicPartition, from, to int) {
	t, k := g.offsets[tp.Topic], offsetKey{g.name, tp}
	list := t.pending[tp.Partition]
	for _, p := range list[from:to] {
		g.weigh(0, -pendingBytes(k, p.committed))
		g.places.count(p.topicID, tp.Topic, -1)
		delete(x[p.producer.ID], k)
		if len(x[p.producer.ID]) == 0 {
			delete(x, p.producer.ID)
		}
	}
	if to-from < len(list) {
		t.pending[tp.Partition] = slices.Concat(list[:from], list[to:])
		return
	}
	delete(t.pending, tp.Partition)
	if len(t.pending) == 0 {
		t.pending = nil
	}
	g.release(tp.Topic)
}

// overtake ends all pending offsets of a partition: the log has a later record that counts.
func (x transactions) overtake(g *group, tp kafka.TopicPartition) {
	if len(x) == 0 {
		return
	}
	if n := len(g.offsets[tp.Topic].pendingAt(tp.Partition)); n > 0 {
		x.remove(g, tp, 0, n)
	}
}

// applyMarker ends the pending offsets of a producer id. Like readers and the cleaner, it does not look at epochs.
func (m *Machine) applyMarker(id kafka.ProducerID, commit bool) {
	for k := range m.transactions[id] { // in any order: no key depends on another
		g := m.groups[k.group]
		list := g.offsets[k.Topic].pending[k.Partition]
		i := indexOfProducer(list, id)
		if commit {
			g.keep(k.TopicPartition, list[i].committed)
			if m.loaded { // a replay finds what became of the gaps in their own records
				m.missed.resume(g.name, k.Partition, list[i].committed)
			}
			m.transactions.remove(g, k.TopicPartition, 0, i+1)
		} else {
			m.transactions.remove(g, k.TopicPartition, i, i+1)
		}
		m.amended.retry(k)
		m.settle(g)
	}
}

// keys lists what has an offset, committed or pending, in order.
func (g *group) keys() []kafka.TopicPartition {
	var all []kafka.TopicPartition
	for _, topic := range slices.Sorted(maps.Keys(g.offsets)) {
		t := g.offsets[topic]
		indexes := slices.AppendSeq(slices.Collect(maps.Keys(t.partitions)), maps.Keys(t.pending))
		slices.Sort(indexes)
		for _, p := range slices.Compact(indexes) {
			all = append(all, kafka.TopicPartition{Topic: topic, Partition: p})
		}
	}
	return all
}

// PendingOffset is an offset that counts if its transaction commits. Until that has ended, consumers
// that ask for stable offsets do not begin with the partition.
type PendingOffset struct {
	Group string
	kafka.TopicPartition
	Offset   kafka.Offset
	Producer effect.Producer
	Since    kafka.Timestamp // by the wall clock
}

// AppendPending appends the pending offsets of all groups, in no order. Like a Summary they may be ahead of what is committed.
func (m *Machine) AppendPending(all []PendingOffset) []PendingOffset {
	catalog := m.catalog()
	for id, keys := range m.transactions {
		for k := range keys {
			list := m.groups[k.group].offsets[k.Topic].pending[k.Partition]
			p := list[indexOfProducer(list, id)]
			if k.Topic = listedAs(catalog, k.Topic, p.topicID); k.Topic == "" {
				continue
			}
			all = append(all, PendingOffset{Group: k.group, TopicPartition: k.TopicPartition, Offset: p.offset,
				Producer: p.producer, Since: p.at})
		}
	}
	return all
}
