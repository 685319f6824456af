package compaction

import (
	"math/bits"

	"holdfast/internal/protocol/kafka"
)

// For each key that fits into a table, a set of offsets has room for marksPerKey neighbours, in 2 bytes.
// The passes of a round go over reachPerKey dirty offsets. The rest is for the clean part.
const (
	marksPerKey = 12
	reachPerKey = 8
)

const pageBitsMax = 10

// page has a bit for each of up to 1,024 offsets. With its place in a map it takes 168 bytes.
type page [1 << pageBitsMax / 64]uint64

// offsetSet is a set of offsets in a bounded number of pages.
type offsetSet struct {
	pages    map[kafka.Offset]*page
	pageBits int // a small set has small pages, so that it has several
	most     int
	// lacking: an offset has found no room.
	lacking bool
}

func newOffsetSet(keys int) offsetSet {
	pageBits := min(bits.Len(uint(keys/2)), pageBitsMax)
	return offsetSet{pages: map[kafka.Offset]*page{}, pageBits: pageBits, most: keys * marksPerKey >> pageBits}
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
		if len(s.pages) >= s.most {
			s.lacking = true
			return
		}
		p = new(page)
		s.pages[number] = p
	}
	p[word] |= bit
}

// newest knows which records have a later one with their key: by a table of the keys of this pass,
// and by a mark for each record that it has seen superseded. The marks outlast the table.
// Whatever finds no room only makes records stay.
type newest struct {
	table  keyTable
	marked offsetSet
}

func newNewest(t *Terms) newest {
	return newest{table: keyTable{secret: t.Secret, most: t.Keys}, marked: newOffsetSet(t.Keys)}
}

// note tells of a record that may supersede others. It is false where its key finds no room.
func (n *newest) note(key []byte, offset kafka.Offset) bool {
	before, room := n.table.raise(key, offset)
	if before != kafka.NoOffset && before < offset {
		n.marked.add(before)
	}
	return room
}

// mark marks a record if the table has a later one of its key, and reports whether it has.
func (n *newest) mark(key []byte, offset kafka.Offset) bool {
	superseded := n.table.get(key) > offset
	if superseded {
		n.marked.add(offset)
	}
	return superseded
}

func (n *newest) supersedes(key []byte, offset kafka.Offset) bool {
	return n.marked.has(offset) || n.table.get(key) > offset
}
