package compaction

import (
	"math/bits"

	"holdfast/internal/protocol/kafka"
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
}

func newSupersededTracker(t *Params) supersededTracker {
	return supersededTracker{table: keyTable{secret: t.Secret, maxKeys: t.Keys}, marked: newOffsetSet(t.Keys)}
}

// note registers a record that may supersede older records with its key. The result is false if the key table has
// no room for the key.
func (n *supersededTracker) note(key []byte, offset kafka.Offset) bool {
	before, room := n.table.raise(key, offset)
	if before != kafka.NoOffset && before < offset {
		n.marked.add(before)
	}
	return room
}

// mark reports whether the key table has a later record with the given key. If so, mark adds the offset to the set
// of superseded offsets.
func (n *supersededTracker) mark(key []byte, offset kafka.Offset) bool {
	superseded := n.table.get(key) > offset
	if superseded {
		n.marked.add(offset)
	}
	return superseded
}

func (n *supersededTracker) supersedes(key []byte, offset kafka.Offset) bool {
	return n.marked.has(offset) || n.table.get(key) > offset
}
