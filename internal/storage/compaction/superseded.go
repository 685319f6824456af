package compaction

import (
	"math/bits"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// For each key that fits into a key table, an offset set has room for marksPerKey adjacent offsets, which take 2
// bytes. The passes of a round cover at most reachPerKey dirty offsets per key. The remaining room is for the
// already compacted part of the log.
const (
	marksPerKey = 12
	reachPerKey = 8
)

const pageBitsMax = 10

// page is a bitmap of up to 1,024 offsets. A page takes 168 bytes, including its map entry.
type page [1 << pageBitsMax / 64]uint64

// offsetSet is a set of offsets, stored as a bounded number of bitmap pages.
type offsetSet struct {
	pages    map[kafka.Offset]*page
	pageBits int // log2 of the offsets per page; a small set uses small pages, so that it still has several
	maxPages int
	// overflowed is true if an offset could not be added because the set was full.
	overflowed bool
}

func newOffsetSet(keys int) offsetSet {
	pageBits := min(bits.Len(uint(keys/2)), pageBitsMax)
	return offsetSet{pages: map[kafka.Offset]*page{}, pageBits: pageBits, maxPages: keys * marksPerKey >> pageBits}
}

func (s *offsetSet) place(offset kafka.Offset) (number, word kafka.Offset, bit uint64) {
	within := offset & (1<<s.pageBits - 1)
	return offset >> s.pageBits, within / 64, 1 << (within % 64)
}

func (s *offsetSet) has(offset kafka.Offset) bool {
	number, word, bit := s.place(offset)
	p := s.pages[number]
	return p != nil && p[word]&bit != 0
}

// hasAll reports whether the set has every offset of a batch.
func (s *offsetSet) hasAll(h *record.Header) bool {
	for offset := h.BaseOffset; offset < h.End(); {
		number, word, bit := s.place(offset)
		n := min(h.End()-offset, 64-offset%64, (number+1)<<s.pageBits-offset) // the offsets that share the word
		mask := bit<<n - bit
		if p := s.pages[number]; p == nil || p[word]&mask != mask {
			return false
		}
		offset += n
	}
	return true
}

func (s *offsetSet) add(offset kafka.Offset) {
	number, word, bit := s.place(offset)
	p := s.pages[number]
	if p == nil {
		if len(s.pages) >= s.maxPages {
			s.overflowed = true
			return
		}
		p = new(page)
		s.pages[number] = p
	}
	p[word] |= bit
}

// supersededTracker knows which records have a later record with the same key. It holds a table of the keys of the
// current pass, and a set of the offsets found to be superseded in any pass. When either is full, the only effect
// is that more records are kept.
type supersededTracker struct {
	table  keyTable
	marked offsetSet
	// pending are noted records that are not in the table yet, although it has room for them. They enter it together, so
	// that their cache misses overlap. Whatever reads `table` or `marked` calls flush first.
	pending []slot
}

const pendingMax = 64

func newSupersededTracker(t *Params) supersededTracker {
	return supersededTracker{table: keyTable{secret: t.Secret, maxKeys: t.Keys}, marked: newOffsetSet(t.Keys)}
}

// note registers a record that may supersede older records with its key. The result is false if the key table has
// no room for the key.
func (n *supersededTracker) note(key []byte, offset kafka.Offset) bool {
	lo, hi := n.table.hash(key)
	n.pending = append(n.pending, slot{lo, hi, offset + 1})
	if len(n.pending) < pendingMax && n.table.n+len(n.pending) <= n.table.maxKeys {
		return true
	}
	return n.flush()
}

// flush enters the pending records, and reports whether the table had room for the last one.
func (n *supersededTracker) flush() (hasRoom bool) {
	if len(n.pending) > 1 {
		n.table.load(n.pending)
	}
	for _, s := range n.pending {
		var before kafka.Offset
		before, hasRoom = n.table.raiseHash(s.lo, s.hi, s.end-1)
		if before != kafka.NoOffset && before < s.end-1 {
			n.marked.add(before)
		}
	}
	n.pending = n.pending[:0]
	return hasRoom
}

// mark reports whether the key table has a later record with the given key. If so, mark adds the offset to the set
// of superseded offsets.
func (n *supersededTracker) mark(key []byte, offset kafka.Offset) bool {
	n.flush()
	superseded := n.table.get(key) > offset
	if superseded {
		n.marked.add(offset)
	}
	return superseded
}

func (n *supersededTracker) supersedes(key []byte, offset kafka.Offset) bool {
	n.flush()
	return n.marked.has(offset) || n.table.get(key) > offset
}

// supersedesAll reports whether every record of a batch is marked, so that nobody needs to decompress or parse it.
func (n *supersededTracker) supersedesAll(h *record.Header) bool {
	n.flush()
	return n.marked.hasAll(h)
}

func (n *supersededTracker) hasMarkedAll() bool {
	n.flush()
	return !n.marked.overflowed
}

func (n *supersededTracker) forgetKeys() {
	n.flush()
	n.table.reset()
}
