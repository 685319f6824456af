package log

import (
	"sort"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// Where no replica fills a wound, all of it is given up: so it ends as early as can be proved. A right checksum is no proof. It
// does not cover the offset, and a record may hold a batch.

// border is where a wound ends: a position, and the offset that belongs there.
type border struct {
	at   int64
	next kafka.Offset
}

// borders are the ends of the wounds that follow each other from a wrong batch on. Where lengths are known, each batch is a wound
// of its own: replicas may have different ones of them.
func (x *examination) borders(from border) ([]border, []island) {
	size, to := x.untilIndexed(from.at, from.next)
	limit := border{at: from.at + size, next: to}
	if list := x.byLengths(from, limit); list != nil {
		return list, nil
	}
	end, islands := x.search(from, limit)
	return []border{end}, islands
}

// untilIndexed ends a wound at the next batch that the index vouches for, or with the segment.
func (x *examination) untilIndexed(at int64, from kafka.Offset) (size int64, to kafka.Offset) {
	first := sort.Search(len(x.index), func(i int) bool { return int64(x.index[i].Position) > at })
	for _, e := range x.index[first:] {
		if int64(e.Position) >= x.size {
			break
		}
		if h, ok := x.indexed(e); ok && h.BaseOffset > from {
			return int64(e.Position) - at, h.BaseOffset
		}
	}
	return x.size - at, x.end
}

// unchecked is the zero header where none can be read.
func (x *examination) unchecked(at int64) record.Header {
	var head [record.HeaderSize]byte
	if at+record.HeaderSize > x.size || x.s.readFull(head[:], at) != nil {
		return record.Header{}
	}
	return record.UncheckedHeader(head)
}

// byLengths goes over wrong batches, to the limit or to a right one. It is nil unless their offsets add up to what belongs there.
// They are counted in two ways, since either field may be the wrong one. Two wrong ones can add up to the right sum, so
// each step needs a second witness: the other way, or the next header.
func (x *examination) byLengths(from, limit border) []border {
	ways := [...][]border{{from}, {from}}
	var isDoubted [len(ways)]bool
	for at := from.at; at < limit.at; {
		h := x.unchecked(at)
		if at += int64(h.Size()); h.Size() < record.HeaderSize || at > limit.at {
			break
		}
		wanted := kafka.NoOffset
		if at == limit.at {
			wanted = limit.next
		} else if next, isRight := x.look(at); isRight && next.End() <= limit.next {
			wanted = next.BaseOffset
		}
		for i, count := range offsetCounts(h) {
			end := ways[i][len(ways[i])-1].next + count
			if ways[i] = append(ways[i], border{at, end}); end == wanted && !isDoubted[i] {
				return ways[i][1:]
			}
		}
		for i, way := range ways {
			step := len(way) - 1
			if ways[0][step] != ways[1][step] && way[step].next != x.unchecked(at).BaseOffset {
				isDoubted[i] = true
			}
		}
	}
	return nil
}

// offsetCounts are what the two fields of a header say. A batch has at least one offset.
func offsetCounts(h record.Header) [2]kafka.Offset {
	return [...]kafka.Offset{max(kafka.Offset(h.LastOffsetDelta)+1, 1), max(kafka.Offset(h.Count), 1)}
}

// search reads a wound whose length is not known. It ends at the first right batch whose offset something else confirms: the
// wrong header before it, or what follows it. The right ones on the way are islands.
func (x *examination) search(from, limit border) (_ border, islands []island) {
	w := logfile.NewWalk(x.s, x.s.name, from.at, limit.at)
	defer w.Close()
	wrong := x.unchecked(from.at)
	for {
		if found, err := w.Resume(); err != nil || !found {
			return limit, islands
		}
		h, isRight := x.look(w.Position)
		behind := border{at: w.Position + int64(h.Size()), next: h.End()}
		isNamed := wrong.BaseOffset == from.next && wrong.End() == h.BaseOffset
		isInside := behind.next < limit.next && behind.at < limit.at
		if isRight && from.next < h.BaseOffset && (isNamed && isInside || x.goesOn(behind, limit)) {
			return border{at: w.Position, next: h.BaseOffset}, islands
		}
		if isRight {
			islands = append(islands, island{border{w.Position, h.BaseOffset}, behind})
		}
		w.Position = max(w.Position, behind.at-1) // what it holds is no batch of the log
	}
}

// goesOn reports whether the log has an offset at a position, by what stands there.
func (x *examination) goesOn(from, limit border) bool {
	if from.at >= limit.at || from.next >= limit.next {
		return from == limit
	}
	return x.unchecked(from.at).BaseOffset == from.next || x.byLengths(from, limit) != nil
}
