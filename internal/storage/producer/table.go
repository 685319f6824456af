package producer

import (
	"cmp"
	"math"
	"slices"
	"time"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// ProducersMax is the default bound on producers per partition: 1.5 to 2.8 MB of
// memory without transactions. A partition with more producers alive than this loses the protection
// against duplicates for the most silent ones; Stats counts them.
const ProducersMax = 10_000

// forgottenAll as the highest forgotten id says that any producer may have been
// forgotten.
const forgottenAll kafka.ProducerID = math.MaxInt64

// Table is the memory of one partition. It is not safe for concurrent use. The
// zero value is not usable.
type Table struct {
	entries map[kafka.ProducerID]*entry // nil until there are more than fewProducers
	count   int
	peak    int   // the most that entries has held
	bytes   int64 // see Bytes
	// first is the most silent producer, last the one that appended last; nil: there is none.
	first, last *entry
	end         kafka.Offset // every batch below it was applied
	max         int
	// forgotten is the highest id whose state was ever dropped. Ids are handed
	// out in ascending blocks, so that an unknown id above it was never here.
	forgotten kafka.ProducerID
	stats     Stats
	txns      *transactions // nil until the log has had one

}

// Stats count what may have cost a producer its protection, since the table was
// made or loaded.
type Stats struct {
	UnknownAccepted int64 // batches of unknown producers that began above sequence 0
	Expired         int64 // producers forgotten because they were silent
	Evicted         int64 // producers forgotten because there were too many
}

// New returns the table of a partition that has never had a record.
func New() *Table { return NewBounded(ProducersMax) }

// NewBounded is New with room for max producers, at least one.
func NewBounded(max int) *Table {
	invariant.Check(max > 0, "producer table for %d producers", max)
	return &Table{max: max, forgotten: kafka.NoProducerID}
}

// NewAt returns the table of a log that begins at start: where that is above 0,
// whoever wrote the records before it is unknown.
func NewAt(start kafka.Offset) *Table {
	t := New()
	t.end = start
	if start > 0 {
		t.forgotten = forgottenAll
	}
	return t
}

// Len is the number of producers remembered.
func (t *Table) Len() int { return t.count }

// End is the offset up to which the log is reflected.
func (t *Table) End() kafka.Offset { return t.end }

// Stats returns the counters.
func (t *Table) Stats() Stats { return t.stats }

// Knows reports whether the producer is remembered.
func (t *Table) Knows(id kafka.ProducerID) bool { return t.get(id) != nil }

// Apply reflects a data batch that is now in the log; h.BaseOffset is its place
// there. now is our clock. Batches are applied in the order of the log; one
// below End is reflected already and ignored. A batch without a producer only
// moves End. It does not ask Decide's questions again: the log is the truth, on
// a follower and in recovery too.
func (t *Table) Apply(h record.Header, now kafka.Timestamp) {
	if h.Attributes.Control() {
		t.ApplyEndTxn(h, record.EndTxn{CoordinatorEpoch: noCoordinatorEpoch}, now)
		return
	}
	if !t.advance(h) {
		return
	}
	e := t.remember(h, now)
	if h.Attributes.Transactional() && e.txnFirst == kafka.NoOffset {
		e.txnFirst = h.BaseOffset
		t.txns.begin(openTxn{producer: e.id, first: e.txnFirst, since: now})
	}
	t.updateWeight(e)
}

// ApplyDecided is Apply for a batch of a transaction that is known to have ended, though no marker may follow. It opens
// none. Its sequences count: in version 1 the producer's next transaction goes on from them.
func (t *Table) ApplyDecided(h record.Header, now kafka.Timestamp) {
	if t.advance(h) {
		e := t.remember(h, now)
		e.coordinatorEpoch = max(e.coordinatorEpoch, 0) // as after a marker
		t.updateWeight(e)
	}
}

// remember adds a data batch to its producer's entry.
func (t *Table) remember(h record.Header, now kafka.Timestamp) *entry {
	e := t.touch(h, now)
	if e.count == 0 && h.BaseSequence > 0 {
		t.stats.UnknownAccepted++
	}
	b := batch{lastOffset: h.End() - 1, timestamp: h.MaxTimestamp, lastSequence: h.LastSequence(), offsetDelta: h.LastOffsetDelta}
	if h.Count == h.LastOffsetDelta+1 { // Otherwise compaction has removed records, and changed the checksum.
		b.checksum = checksum{crc: h.CRC, isKnown: true}
	}
	e.push(b)
	return e
}

// ApplyEndTxn is Apply for the control batch with the marker given: it ends the
// producer's transaction. Apply of a control batch does the same without
// learning the coordinator's epoch.
func (t *Table) ApplyEndTxn(h record.Header, marker record.EndTxn, now kafka.Timestamp) {
	if !t.advance(h) {
		return
	}
	e := t.touch(h, now)
	if txns := t.noteTransaction(); e.txnFirst != kafka.NoOffset {
		txns.end(e.txnFirst, h.End()-1)
	}
	e.txnFirst = kafka.NoOffset
	e.coordinatorEpoch = max(e.coordinatorEpoch, marker.CoordinatorEpoch, 0)
	t.updateWeight(e)
}

// advance moves End over the batch and reports whether there is more to do.
func (t *Table) advance(h record.Header) bool {
	if h.BaseOffset < t.end {
		return false
	}
	t.end = h.End()
	if h.IsFiller() || h.IsGap() { // nobody knows who wrote what was there
		t.ForgetUnknown()
	}
	if t.txns != nil && h.IsGap() {
		t.txns.gapEnd = h.End()
	}
	return h.HasProducer()
}

// touch returns the entry for h in h's epoch, as the least silent one.
func (t *Table) touch(h record.Header, now kafka.Timestamp) *entry {
	e := t.get(h.ProducerID)
	if e == nil {
		if t.count >= t.max {
			t.evict()
		}
		e = &entry{id: h.ProducerID, epoch: h.ProducerEpoch, coordinatorEpoch: noCoordinatorEpoch, txnFirst: kafka.NoOffset}
		t.put(e)
	} else {
		t.unlink(e)
	}
	t.link(e)
	if h.Attributes.Transactional() && !e.isTransactional() {
		t.noteTransaction()
		e.forgetBatches() // anybody may have written plain ones with this id
	}
	e.enter(h.ProducerEpoch)
	e.owner = Owner{}
	e.timestamp = h.MaxTimestamp
	e.appendedAt = now
	return e
}

// evict forgets the most silent producer without an open transaction. Only the
// order of the log decides which one, so that replicas agree. Where every
// producer has one open, the table grows: coordinators bound those.
func (t *Table) evict() {
	for e := t.first; e != nil; e = e.next {
		if e.txnFirst == kafka.NoOffset {
			t.forget(e)
			t.stats.Evicted++
			return
		}
	}
}

// Expire forgets producers whose last append, by our clock, is at least after
// ago, and returns how many. A producer with an open transaction stays.
func (t *Table) Expire(now kafka.Timestamp, after time.Duration) int {
	n := 0
	limit := now - kafka.Timestamp(after.Milliseconds())
	for e := t.first; e != nil && e.appendedAt <= limit; {
		next := e.next
		if e.txnFirst == kafka.NoOffset {
			t.forget(e)
			n++
		}
		e = next
	}
	t.stats.Expired += int64(n)
	t.shrink()
	return n
}

// ForgetUnknown records that batches of any producer may be missing from the
// table: the log begins above 0 and no window reaches back to its start.
func (t *Table) ForgetUnknown() { t.forgotten = forgottenAll }

func (t *Table) forget(e *entry) {
	t.unlink(e)
	delete(t.entries, e.id)
	t.count--
	t.bytes -= int64(e.weight) * weightUnit
	t.forgotten = max(t.forgotten, e.id)
}

// fewProducers are found without a map, which is larger than an entry. Most partitions have no more.
const fewProducers = 2

// get returns the entry of a producer, nil where there is none.
func (t *Table) get(id kafka.ProducerID) *entry {
	if t.entries != nil {
		return t.entries[id]
	}
	e := t.last
	for e != nil && e.id != id {
		e = e.prev
	}
	return e
}

// put adds an entry, which the caller links next.
func (t *Table) put(e *entry) {
	if t.count++; t.entries == nil && t.count > fewProducers {
		t.entries = map[kafka.ProducerID]*entry{}
		for other := t.first; other != nil; other = other.next {
			t.entries[other.id] = other
		}
	}
	if t.entries != nil {
		t.entries[e.id] = e
		t.peak = max(t.peak, t.count)
	}
}

// link makes e the last one.
func (t *Table) link(e *entry) {
	if e.prev = t.last; e.prev == nil {
		t.first = e
	} else {
		e.prev.next = e
	}
	t.last = e
}

func (t *Table) unlink(e *entry) {
	if e.prev == nil {
		t.first = e.next
	} else {
		e.prev.next = e.next
	}
	if e.next == nil {
		t.last = e.prev
	} else {
		e.next.prev = e.prev
	}
	e.prev, e.next = nil, nil
}

// Clone returns an independent copy.
func (t *Table) Clone() *Table {
	c := NewBounded(t.max)
	c.end, c.forgotten, c.stats, c.txns = t.end, t.forgotten, t.stats, t.txns.clone()
	c.bytes = t.bytes
	for e := t.first; e != nil; e = e.next {
		twin := *e
		twin.prev, twin.next = nil, nil
		if e.older != nil {
			twin.older = new(*e.older)
		}
		c.put(&twin)
		c.link(&twin)
	}
	return c
}

// Producer is one row of a listing (DescribeProducers).
type Producer struct {
	ID               kafka.ProducerID
	Epoch            kafka.ProducerEpoch
	LastSequence     kafka.Sequence // NoSequence in an epoch without a batch
	LastOffset       kafka.Offset   // NoOffset likewise
	LastTimestamp    kafka.Timestamp
	CoordinatorEpoch int32        // -1 before the first marker
	TxnFirst         kafka.Offset // NoOffset: no transaction is open
}

// Producers lists the producers by id.
func (t *Table) Producers() []Producer {
	out := make([]Producer, 0, t.count)
	for e := t.first; e != nil; e = e.next {
		p := Producer{ID: e.id, Epoch: e.epoch, LastSequence: kafka.NoSequence, LastOffset: kafka.NoOffset,
			LastTimestamp: e.timestamp, CoordinatorEpoch: e.coordinatorEpoch, TxnFirst: e.txnFirst}
		if e.count > 0 {
			last := e.newest
			p.LastSequence, p.LastOffset = last.lastSequence, last.lastOffset
		}
		out = append(out, p)
	}
	slices.SortFunc(out, func(a, b Producer) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// Repeatable is, of each producer, the last offset of the oldest batch that the table remembers; 0
// for one of which it remembers only a marker. Compaction keeps the headers from there on.
func (t *Table) Repeatable() map[kafka.ProducerID]kafka.Offset {
	all := make(map[kafka.ProducerID]kafka.Offset, t.count)
	for e := t.first; e != nil; e = e.next {
		if all[e.id] = 0; e.count > 0 {
			all[e.id] = e.batch(0).lastOffset
		}
	}
	return all
}
