package log

import (
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// tally counts the offsets in [first, end) that consumers skip. The field `unused` counts offsets without a record
// for any consumer, and `aborted` counts the records of aborted transactions.
type tally struct {
	first, end      kafka.Offset
	unused, aborted int64
	isInexact       bool // true if the range covers part of a compacted batch, so that `unused` may be too low
	isFiller        bool // true if the range is a single filler batch
}

func (s tally) skipped(committed bool) int64 {
	if committed {
		return s.unused + s.aborted
	}
	return s.unused
}

// tallyOf counts the unused and aborted offsets of one batch that lie in [from, to).
func tallyOf(h *record.Header, isAborted bool, from, to kafka.Offset) tally {
	s := tally{first: max(from, h.BaseOffset), end: min(to, h.End())}
	switch size, whole := int64(s.end-s.first), int64(h.End()-h.BaseOffset); {
	case size <= 0, h.IsGap():
	case h.Attributes.Control(), h.IsEmpty():
		s.unused, s.isFiller = size, h.IsFiller()
	default:
		s.unused, s.isInexact = max(0, size-int64(h.Count)), size < whole && int64(h.Count) < whole
		if isAborted {
			s.aborted = size - s.unused
		}
	}
	return s
}

// within returns a lower bound for the number of the tally's skipped offsets that lie in [from, to), and whether
// the bound is exact.
func (s tally) within(from, to kafka.Offset, committed bool) (least int64, isExact bool) {
	size, inside, n := int64(s.end-s.first), int64(max(0, min(to, s.end)-max(from, s.first))), s.skipped(committed)
	least = max(0, n-(size-inside))
	return least, inside == 0 || least == min(n, inside) && !s.isInexact
}

func (s tally) joined(next tally) tally {
	return tally{s.first, next.end, s.unused + next.unused, s.aborted + next.aborted, s.isInexact || next.isInexact, false}
}

// tallyList records in bounded memory which offsets in [first, end) consumers skip. When the list is full, older
// tallies are merged, so the positions of older offsets become less precise.
type tallyList struct {
	first, end kafka.Offset
	cuts       int // the log's count of truncations and segment rewrites before the batches were read
	list       []tally
}

// A tallyList has at most talliesMax tallies of 40 bytes each. The newest talliesKept tallies are never merged to
// save memory.
const (
	talliesMax  = 128
	talliesKept = 32
)

// add appends a tally, which must lie after all tallies in the list.
func (c *tallyList) add(s tally) {
	if n := len(c.list); n > 0 {
		both := c.list[n-1].joined(s)
		if size := int64(both.end - both.first); both.unused == size || both.aborted == size {
			c.list[n-1] = both
			return
		}
	}
	if len(c.list) == talliesMax {
		c.coarsen()
	}
	c.list = append(c.list, s)
}

// coarsen merges the older tallies into about half as many, which cover offset ranges of similar length.
func (c *tallyList) coarsen() {
	old, kept := c.list[:len(c.list)-talliesKept], c.list[len(c.list)-talliesKept:]
	grain, list := (old[len(old)-1].end-old[0].first)/kafka.Offset(len(old)/4)+1, old[:1]
	for _, s := range old[1:] {
		if last := &list[len(list)-1]; s.end-last.first <= grain {
			*last = last.joined(s)
		} else {
			list = append(list, s)
		}
	}
	c.list = append(list, kept...)
}

// forget drops the tallies that end at or below the given offset.
func (c *tallyList) forget(below kafka.Offset) {
	c.list = slices.DeleteFunc(c.list, func(s tally) bool { return s.end <= below })
}
