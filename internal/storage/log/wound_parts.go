package log

import (
	"math"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// island is a batch between wrong ones. Its checksum and its epoch are right, and nothing confirms its offset. So it belongs to
// their wound while another replica may have that. But it is not given up with them.
type island struct{ from, to border }

// leavesRoom reports whether a batch can have been between two borders.
func leavesRoom(from, to border) bool {
	return to.at-from.at >= record.HeaderSize && to.next > from.next
}

func (x *examination) wound(from, to border) Wound {
	return Wound{From: max(from.next, x.start), To: to.next, Position: from.at, Size: to.at - from.at, Deleted: from.next < x.start,
		segment: x.s.base, cuts: x.cuts}
}

// woundAround has parts around those islands whose offsets fit their places.
func (x *examination) woundAround(from, to border, islands []island) Wound {
	w := x.wound(from, to)
	for _, i := range islands {
		if leavesRoom(from, i.from) && leavesRoom(i.to, to) && i.to.next > x.start {
			part := x.wound(from, i.from)
			part.From = min(part.From, part.To-1) // the log may start with the island, which needs a gap before it
			w.parts = append(w.parts, part)
			from = i.to
		}
	}
	if w.parts != nil {
		w.parts = append(w.parts, x.wound(from, to))
	}
	return w
}

func partsOf(wounds []Wound) (all []Wound) {
	for _, w := range wounds {
		if w.parts == nil {
			all = append(all, w)
		} else {
			all = append(all, w.parts...)
		}
	}
	return all
}

// Destroyed is Wounds without the batches in them that look intact. Only that may be given up.
func (l *Log) Destroyed() []Wound { return partsOf(l.Wounds()) }

// NarrowWounds lets all be read that is not Destroyed. It is for when no replica has that.
func (l *Log) NarrowWounds() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.mu.segments {
		s.setWoundsLocked(partsOf(s.known()))
	}
}

// LacksUpTo is the first offset from one on that the log may have, readable or not; math.MaxInt64 where there is none.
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

// rest is what is left of w when it is mended up to a border.
func (w *Wound) rest(mended border) Wound {
	r := *w
	r.From, r.Position, r.Size, r.Deleted, r.parts = mended.next, mended.at, w.end()-mended.at, false, nil
	for _, part := range w.parts {
		switch {
		case part.end() <= mended.at:
		case part.To <= mended.next: // the other replica contradicts the island behind it
			return r
		case part.Position <= mended.at:
			r.parts = append(r.parts, part.rest(mended))
		default:
			r.parts = append(r.parts, part)
		}
	}
	return r
}

// withoutMended takes w up to a border out of a list that has it, or has it as a part.
func withoutMended(list []Wound, w *Wound, mended border) []Wound {
	list = slices.Clone(list)
	if i := slices.IndexFunc(list, func(k Wound) bool { return slices.ContainsFunc(k.parts, w.isAt) }); i >= 0 {
		list = slices.Replace(list, i, i+1, list[i].parts...)
	}
	i := slices.IndexFunc(list, w.isAt)
	switch {
	case i < 0:
		return list
	case mended.at < w.end():
		return slices.Replace(list, i, i+1, list[i].rest(mended))
	}
	return slices.Delete(list, i, i+1)
}
