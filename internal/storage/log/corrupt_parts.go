package log

import (
	"math"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// island is an intact batch between corrupt batches. Its checksum and leader epoch are valid, but nothing confirms
// its offset. An island counts as part of the corrupt range while another replica may be able to repair that range,
// but is not recorded as lost with the range.
type island struct{ from, to border }

// leavesRoom reports whether there are enough bytes and offsets between two borders for a batch.
func leavesRoom(from, to border) bool {
	return to.at-from.at >= record.HeaderSize && to.next > from.next
}

func (x *examination) corruptRange(from, to border) Wound {
	return Wound{From: max(from.next, x.start), To: to.next, Position: from.at, Size: to.at - from.at, Deleted: from.next < x.start,
		segment: x.s.base, cuts: x.cuts}
}

// rangeAround returns the corrupt range between two borders, split into parts around the islands (intact batches)
// whose offsets fit their file positions.
func (x *examination) rangeAround(from, to border, islands []island) Wound {
	w := x.corruptRange(from, to)
	for _, i := range islands {
		if leavesRoom(from, i.from) && leavesRoom(i.to, to) && i.to.next > x.start {
			part := x.corruptRange(from, i.from)
			part.From = min(part.From, part.To-1) // the log may start at the island, which still needs a gap batch before it
			w.parts = append(w.parts, part)
			from = i.to
		}
	}
	if w.parts != nil {
		w.parts = append(w.parts, x.corruptRange(from, to))
	}
	return w
}

func partsOf(ranges []Wound) (all []Wound) {
	for _, w := range ranges {
		if w.parts == nil {
			all = append(all, w)
		} else {
			all = append(all, w.parts...)
		}
	}
	return all
}

// Destroyed returns the log's corrupt ranges, excluding the batches within them that look intact. Only these ranges
// may be recorded as lost.
func (l *Log) Destroyed() []Wound { return partsOf(l.Wounds()) }

// NarrowCorruptRanges makes the intact-looking batches within corrupt ranges readable again. Call it when no
// replica can repair the ranges.
func (l *Log) NarrowCorruptRanges() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.mu.segments {
		s.setWoundsLocked(partsOf(s.known()))
	}
}

// LacksUpTo returns the first offset at or after `from` that this log may still have, whether or not it is
// currently readable. It returns math.MaxInt64 if there is no such offset.
func (l *Log) LacksUpTo(from kafka.Offset) kafka.Offset {
	from = max(from, l.Start())
	for _, w := range l.Destroyed() {
		if w.From <= from && from < w.To {
			from = w.To
		}
	}
	if from >= l.End() {
		return math.MaxInt64
	}
	return from
}

func (w *Wound) isAt(other Wound) bool { return w.Position == other.Position && w.Size == other.Size }

// rest returns the part of the corrupt range w that remains after a repair up to the given border.
func (w *Wound) rest(repaired border) Wound {
	r := *w
	r.From, r.Position, r.Size, r.Deleted, r.parts = repaired.next, repaired.at, w.end()-repaired.at, false, nil
	for _, part := range w.parts {
		switch {
		case part.end() <= repaired.at:
		case part.To <= repaired.next: // the other replica's offsets contradict the intact-looking batch after this part
			return r
		case part.Position <= repaired.at:
			r.parts = append(r.parts, part.rest(repaired))
		default:
			r.parts = append(r.parts, part)
		}
	}
	return r
}

// withoutRepaired returns the list of corrupt ranges after w has been repaired up to the given border. The range w
// may be an element of the list or a part of an element.
func withoutRepaired(list []Wound, w *Wound, repaired border) []Wound {
	list = slices.Clone(list)
	if i := slices.IndexFunc(list, func(k Wound) bool { return slices.ContainsFunc(k.parts, w.isAt) }); i >= 0 {
		list = slices.Replace(list, i, i+1, list[i].parts...)
	}
	i := slices.IndexFunc(list, w.isAt)
	switch {
	case i < 0:
		return list
	case repaired.at < w.end():
		return slices.Replace(list, i, i+1, list[i].rest(repaired))
	}
	return slices.Delete(list, i, i+1)
}
