package log

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// Where no replica fills a wound, all of it is given up: so it ends as early as can be proved. A right checksum is no proof. It
// does not cover the offset, and a record may hold a batch.

// heal finds where a wound ends that begins at a position with an offset.
func (x *examination) heal(at int64, from kafka.Offset) (size int64, to kafka.Offset) {
	if size, to, ok := x.single(at, from); ok {
		return size, to
	}
	wide, end := x.untilIndexed(at, from)
	size, to, ok := x.several(at, from, at+wide, end)
	if !ok {
		size, to = x.narrow(at, wide, from, end)
	}
	if size < record.GapMin { // it could never be given up
		return wide, end
	}
	return size, to
}

// several goes on by the lengths of wrong batches, to a right one at the offset that they add up to, or to a known limit and its
// offset. Offsets are counted in two ways, since either field may be the wrong one.
func (x *examination) several(at int64, from kafka.Offset, limit int64, end kafka.Offset) (size int64, to kafka.Offset, ok bool) {
	var head [record.HeaderSize]byte
	byDelta, byCount := from, from
	for after := at; after+record.HeaderSize <= limit && x.s.readFull(head[:], after) == nil; {
		h := record.UncheckedHeader(head)
		if after += int64(h.Length) + record.OverheadSize; h.Size() < record.HeaderSize || after > limit {
			break
		}
		byDelta, byCount = byDelta+kafka.Offset(h.LastOffsetDelta)+1, byCount+kafka.Offset(h.Count)
		if after == limit {
			return after - at, end, end == byDelta || end == byCount
		}
		next, isRight := x.look(after)
		if to = next.BaseOffset; isRight && from < to && to < end && (to == byDelta || to == byCount) {
			return after - at, to, true
		}
	}
	return 0, 0, false
}

// untilIndexed ends a wound at the next batch that the index vouches for, or with the segment.
func (x *examination) untilIndexed(at int64, from kafka.Offset) (size int64, to kafka.Offset) {
	for _, e := range x.index {
		if int64(e.Position) <= at || int64(e.Position) >= x.size {
			continue
		}
		if h, ok := x.indexed(e); ok && h.BaseOffset > from {
			return int64(e.Position) - at, h.BaseOffset
		}
	}
	return x.size - at, x.end
}

// single tells where a wrong batch ends whose header still leads to a right one, or to the end.
func (x *examination) single(at int64, from kafka.Offset) (size int64, to kafka.Offset, ok bool) {
	var head [record.HeaderSize]byte
	if at+record.HeaderSize > x.size || x.s.readFull(head[:], at) != nil {
		return 0, 0, false
	}
	h, err := record.ParseHeader(head[:])
	after := at + int64(h.Size())
	if err != nil || h.BaseOffset != from || after > x.bound(at) {
		return 0, 0, false
	}
	if after == x.size {
		return after - at, x.end, h.End() == x.end
	}
	next, right := x.look(after)
	return after - at, next.BaseOffset, right && next.BaseOffset == h.End()
}

// narrow searches a wound for the first right batch from which the lengths and offsets lead to its end.
func (x *examination) narrow(at, size int64, from, to kafka.Offset) (int64, kafka.Offset) {
	w := logfile.NewWalk(x.s, x.s.name, at, at+size)
	defer w.Close()
	for {
		found, err := w.Resume()
		if err != nil || !found {
			return size, to
		}
		first, _ := x.look(w.Position)
		end, next := w.Position, first.BaseOffset
		for end < at+size {
			h, ok := x.look(end)
			length, behind := int64(h.Size()), h.End()
			if !ok || h.BaseOffset != next {
				length, behind, ok = x.several(end, next, at+size, to)
			}
			if !ok {
				break
			}
			end, next = end+length, behind
		}
		if end == at+size && next == to && first.BaseOffset > from {
			return w.Position - at, first.BaseOffset
		}
		w.Position = max(w.Position, end-1) // what begins before does not lead further
	}
}
