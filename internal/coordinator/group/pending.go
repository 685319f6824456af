package group

import (
	"maps"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

// An offset that is committed in a transaction is pending until the transaction's marker arrives. The value of a
// key is the key's last committed record in log order, regardless of the order of the markers, because compaction
// keeps that record. So any record that takes effect, including a tombstone, supersedes the earlier pending offsets
// of its key, and their markers then change nothing.

// pendingOffset is the last offset that one open transaction has written for a partition.
type pendingOffset struct {
	committed
	producer effect.Producer
}

// offsetKey is the record key of a committed offset: group, topic name and partition.
type offsetKey struct {
	group string
	kafka.TopicPartition
}

// transactions maps each producer with an open transaction to the keys of the producer's pending offsets.
type transactions map[kafka.ProducerID]map[offsetKey]struct{}

// pendingOffsetWeight is the memory, in bytes, that a pending offset needs in addition to that of a committed
// offset. It covers the entry in transactions, and the per-transaction and per-topic maps in case this offset is
// their only entry.
const pendingOffsetWeight = 1280

func pendingBytes(k offsetKey, c committed) int {
	return pendingOffsetWeight + offsetBytes(c) + len(k.group) + len(k.Topic)
}

// pendingAt returns the pending transactional offsets of partition p, in log order. t may be nil.
func (t *topicOffsets) pendingAt(p kafka.PartitionIndex) []pendingOffset {
	if t == nil {
		return nil
	}
	return t.pending[p]
}

func indexOfProducer(list []pendingOffset, id kafka.ProducerID) int {
	return slices.IndexFunc(list, func(p pendingOffset) bool { return p.producer.ID == id })
}

// add appends p as the latest pending offset of a partition, replacing any earlier pending offset from the same
// producer.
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

// remove deletes the entries with the indexes [from, to) from the pending offsets of a partition.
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

// supersede discards all pending offsets of a partition. It is called when a later record for the same key takes
// effect.
func (m *Machine) supersede(g *group, tp kafka.TopicPartition) {
	if len(m.transactions) == 0 {
		return
	}
	if n := len(g.offsets[tp.Topic].pendingAt(tp.Partition)); n > 0 {
		m.discardPending(g, tp, 0, n)
	}
}

// discardPending deletes the entries with the indexes [from, to) from the pending offsets of a partition, and records
// the gap that waited for one of them.
func (m *Machine) discardPending(g *group, tp kafka.TopicPartition, from, to int) {
	for _, p := range g.offsets[tp.Topic].pending[tp.Partition][from:to] {
		m.missed.endPending(g.name, tp.Partition, p, false)
	}
	m.transactions.remove(g, tp, from, to)
}

// applyMarker commits or aborts the pending offsets of a producer id. Like consumers and log compaction, it ignores
// the producer epoch.
func (m *Machine) applyMarker(id kafka.ProducerID, commit bool) {
	for k := range m.transactions[id] { // map order is fine, because the keys are independent
		g := m.groups[k.group]
		list := g.offsets[k.Topic].pending[k.Partition]
		i := indexOfProducer(list, id)
		if commit {
			g.keep(k.TopicPartition, list[i].committed)
			if m.loaded { // Skip this during replay, where the state of the gaps comes from the gap records.
				m.missed.applyCommit(g.name, k.Partition, list[i].committed)
			}
			m.missed.endPending(g.name, k.Partition, list[i], true)
			m.discardPending(g, k.TopicPartition, 0, i+1)
		} else {
			m.discardPending(g, k.TopicPartition, i, i+1)
		}
		m.amended.retry(k)
		m.settle(g)
	}
}

// keys returns, in sorted order, the topic names and partitions under which the group has a committed or pending
// offset.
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

// PendingOffset is an offset that takes effect if its transaction commits. Until the transaction ends, consumers
// that require stable offsets cannot start reading the partition.
type PendingOffset struct {
	Group string
	kafka.TopicPartition
	Offset   kafka.Offset
	Producer effect.Producer
	Since    kafka.Timestamp // wall-clock time of the TxnOffsetCommit
}

// AppendPending appends the pending offsets of all groups to `all`, in no particular order. Like a Summary, the
// result may include records that are not committed yet.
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
