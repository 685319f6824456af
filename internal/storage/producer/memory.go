package producer

import (
	"maps"

	"holdfast/internal/protocol/kafka"
)

// What a producer costs, in bytes. Each is a multiple of weightUnit.
const (
	weightUnit = 8
	// entryBytes is an entry, and its place in a map that has just grown.
	entryBytes = 96 + 40
	olderBytes = 96
	// txnBytes is what a Term and the lists of transactions keep of a transactional producer.
	txnBytes = 320
)

// Bytes is the memory that the producers take.
func (t *Table) Bytes() int64 { return t.bytes }

// weigh counts an entry anew after a change.
func (t *Table) weigh(e *entry) {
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

// Shed forgets the producers that have written nothing after a time, and returns how many. A producer with an open transaction stays.
//
// A table that was loaded or copied takes every producer for one that has just written, so the log tells what it knows better:
// every batch below old was appended at that time or earlier.
func (t *Table) Shed(silentSince kafka.Timestamp, old kafka.Offset) (n int) {
	for e := t.first; e != nil; {
		next := e.next
		// The offset of a marker is not remembered. It may be anywhere behind the producer's last batch.
		isOld := t.end <= old || !e.isTransactional() && e.last() < old
		switch {
		case e.txnFirst != kafka.NoOffset:
		case isOld, e.appendedAt <= silentSince:
			t.forget(e)
			n++
		case !e.isTransactional():
			next = nil // the others have written later
		}
		e = next
	}
	t.shrink()
	return n
}

// shrink makes the map anew once it is half empty: a map keeps the room of what is deleted.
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

// Sweep drops what the term knows of producers that the table has forgotten.
func (m *Term) Sweep(t *Table) {
	before := len(m.known)
	maps.DeleteFunc(m.known, func(id kafka.ProducerID, _ known) bool { return !t.Knows(id) })
	if len(m.known) < before {
		m.known = maps.Collect(maps.All(m.known)) // gives the room back
		m.sweeps++
	}
}
