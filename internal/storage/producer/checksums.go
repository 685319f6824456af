package producer

import (
	"cmp"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// checksum is the CRC32C of a batch as it was first appended. It identifies the batch after retention or compaction has
// removed its records.
type checksum struct {
	crc     uint32
	isKnown bool
}

// LacksChecksums reports whether the checksum of any remembered batch is unknown.
func (t *Table) LacksChecksums() bool {
	for e := t.first; e != nil; e = e.next {
		for i := range e.count {
			if !e.batch(i).checksum.isKnown {
				return true
			}
		}
	}
	return false
}

// ForgetChecksums makes the checksum unknown of each remembered batch for whose offsets [from, to) `isLost` returns true.
func (t *Table) ForgetChecksums(isLost func(from, to kafka.Offset) bool) {
	for e := t.first; e != nil; e = e.next {
		for i := range e.count {
			if b := e.batch(i); isLost(b.baseOffset(), b.lastOffset+1) {
				b.checksum = checksum{}
			}
		}
	}
}

// Checksums returns a table of the remembered batches whose checksums are known, and whose last offsets are in [from, to).
// It ends after its last batch, and is only for the functions below and EncodeWindow.
func (t *Table) Checksums(from, to kafka.Offset) *Table {
	part := New()
	part.addChecksums(t, from, to)
	return part
}

// AddChecksums extends a result of Checksums by the batches of another one that lie beyond its end.
func (t *Table) AddChecksums(later *Table) { t.addChecksums(later, t.end, later.end) }

func (t *Table) addChecksums(source *Table, from, to kafka.Offset) {
	for e := source.first; e != nil; e = e.next {
		for i := range e.count {
			if b := e.batch(i); b.checksum.isKnown && from <= b.lastOffset && b.lastOffset < to {
				t.addChecksum(e, b)
			}
		}
	}
}

// addChecksum makes b the newest batch of its producer, whose entry in another table is e.
func (t *Table) addChecksum(e *entry, b *batch) {
	own := t.get(e.id)
	if own == nil {
		own = &entry{id: e.id, coordinatorEpoch: noCoordinatorEpoch, txnFirst: kafka.NoOffset}
		t.insert(own)
	}
	own.enter(e.epoch)
	own.push(*b)
	t.end = max(t.end, b.lastOffset+1)
}

// MergeChecksums combines results of Checksums into one with each producer's last five batches. If several have a batch with
// the same last offset, the first one counts.
func MergeChecksums(tables ...*Table) *Table {
	type owned struct {
		e *entry
		b *batch
	}
	var all []owned
	for _, t := range tables {
		for e := t.first; e != nil; e = e.next {
			for i := range e.count {
				all = append(all, owned{e, e.batch(i)})
			}
		}
	}
	slices.SortStableFunc(all, func(x, y owned) int { return cmp.Compare(x.b.lastOffset, y.b.lastOffset) })
	merged := New()
	for _, x := range all {
		if x.b.baseOffset() >= merged.end {
			merged.addChecksum(x.e, x.b)
		}
	}
	return merged
}

// AdoptChecksums completes the remembered batches whose checksums are unknown. It takes a checksum only from a batch of
// `source` with the same producer id, epoch, sequence numbers and offsets.
func (t *Table) AdoptChecksums(source *Table) {
	for e := source.first; e != nil; e = e.next {
		own := t.get(e.id)
		if own == nil || own.epoch != e.epoch {
			continue
		}
		for i := range e.count {
			b := e.batch(i)
			if x := own.find(b.lastSequence, b.offsetDelta); x != nil && x.lastOffset == b.lastOffset && !x.checksum.isKnown {
				*x = *b // Compaction may also have changed the largest timestamp.
			}
		}
	}
}
