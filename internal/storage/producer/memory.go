package producer

import (
	"maps"

	"holdfast/internal/protocol/kafka"
)

// These constants are the memory costs of a producer in bytes. Each is a multiple of weightUnit.
const (
	weightUnit = 8
	// entryBytes is the size of a producer entry plus its share of a map that has just grown.
	entryBytes = 112 + 40
	olderBytes = 128
	// txnBytes is the additional memory for a transactional producer, in LeaderTxns and in the table's transaction
	// lists.
	txnBytes = 320
)

// Bytes returns the estimated memory use of all producers in the table.
func (t *Table) Bytes() int64 { return t.bytes }

// updateWeight recomputes the memory use of a producer entry after a change, and adjusts the table's total.
func (t *Table) updateWeight(e *entry) {
	bytes := entryBytes
	if e.older != nil {
		bytes += olderBytes
	}
	if e.isTransactional() {
		bytes += txnBytes
	}
	t.bytes += int64(bytes - int(e.weight)*weightUnit)
	e.weight = uint8(bytes / weightUnit)
}

// Shed evicts the producers that have not written after the time silentSince, and returns their number. A producer
// with an open transaction is kept.
//
// A table that was loaded or copied treats every producer as having just written. The log therefore supplies the
// offset `old`, below which every batch was appended at or before silentSince.
func (t *Table) Shed(silentSince kafka.Timestamp, old kafka.Offset) (n int) {
	for e := t.first; e != nil; {
		next := e.next
		// The table does not store the offset of a producer's last marker, which may lie anywhere after the
		// producer's last batch.
		isOld := t.end <= old || !e.isTransactional() && e.last() < old
		switch {
		case e.txnFirst != kafka.NoOffset:
		case isOld, e.appendedAt <= silentSince:
			t.forget(e)
			n++
		case !e.isTransactional():
			next = nil // all remaining producers have written more recently
		}
		e = next
	}
	t.shrink()
	return n
}

// shrink rebuilds the map of producers once it has fallen to half its peak size, because a Go map does not release
// the memory of deleted entries.
func (t *Table) shrink() {
	if t.entries == nil || t.count > t.peak/2 {
		return
	}
	t.entries, t.peak = nil, t.count
	if t.count <= fewProducers {
		return
	}
	t.entries = map[kafka.ProducerID]*entry{}
	for e := t.first; e != nil; e = e.next {
		t.entries[e.id] = e
	}
}

// Sweep drops the leader's transaction state for producers that have been evicted from the table.
func (m *LeaderTxns) Sweep(t *Table) {
	before := len(m.known)
	maps.DeleteFunc(m.known, func(id kafka.ProducerID, _ txnState) bool { return !t.Knows(id) })
	if len(m.known) < before {
		m.known = maps.Collect(maps.All(m.known)) // copying the map releases the memory of deleted entries
		m.sweeps++
	}
}
