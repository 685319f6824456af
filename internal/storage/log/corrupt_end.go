package log

import (
	"sort"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// If no replica can repair a corrupt range, the whole range is recorded as lost. The range must therefore end at
// the earliest position that can be proved correct. A valid batch checksum alone is no proof, because the checksum
// does not cover the base offset, and a record value may itself contain a batch.

// border is a boundary of a corrupt range: a file position, and the offset that a batch at that position must have.
type border struct {
	at   int64
	next kafka.Offset
}

// borders returns the ends of the consecutive corrupt ranges that start at the corrupt batch `from`, and any intact
// batches within them. If the batch lengths are reliable, each batch is a separate range, because different
// replicas may be able to repair different batches.
func (x *examination) borders(from border) ([]border, []island) {
	size, to := x.untilIndexed(from.at, from.next)
	limit := border{at: from.at + size, next: to}
	if list := x.byLengths(from, limit); list != nil {
		return list, nil
	}
	end, islands := x.search(from, limit)
	return []border{end}, islands
}

// untilIndexed returns the size and end offset of a corrupt range that extends to the next batch that the offset
// index confirms, or to the end of the segment.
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

// uncheckedHeader returns the batch header at a file position without validating it. It returns the zero header if
// the bytes cannot be read.
func (x *examination) uncheckedHeader(at int64) record.Header {
	var head [record.HeaderSize]byte
	if at+record.HeaderSize > x.size || x.s.readFull(head[:], at) != nil {
		return record.Header{}
	}
	return record.UncheckedHeader(head)
}

// byLengths follows the length fields of corrupt batches up to `limit` or an intact batch, and returns the end of
// each batch. It returns nil unless the offset counts add up to the expected offset. Offsets are counted both by
// last offset delta and by record count, since either field may be corrupt. Two errors can cancel out, so each step
// must be confirmed by the other count or by the next header.
func (x *examination) byLengths(from, limit border) []border {
	ways := [...][]border{{from}, {from}}
	var isSuspect [len(ways)]bool
	for at := from.at; at < limit.at; {
		h := x.uncheckedHeader(at)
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
			if ways[i] = append(ways[i], border{at, end}); end == wanted && !isSuspect[i] {
				return ways[i][1:]
			}
		}
		for i, way := range ways {
			step := len(way) - 1
			if ways[0][step] != ways[1][step] && way[step].next != x.uncheckedHeader(at).BaseOffset {
				isSuspect[i] = true
			}
		}
	}
	return nil
}

// offsetCounts returns the number of offsets in a batch according to the last offset delta, and according to the
// record count. Each result is at least 1.
func offsetCounts(h record.Header) [2]kafka.Offset {
	return [...]kafka.Offset{max(kafka.Offset(h.LastOffsetDelta)+1, 1), max(kafka.Offset(h.Count), 1)}
}

// search scans for the end of a corrupt range whose batch lengths are unreliable. The range ends at the first
// intact batch whose offset is confirmed by the corrupt header before it or by the data after it. Intact batches
// without such confirmation are returned as islands.
func (x *examination) search(from, limit border) (_ border, islands []island) {
	w := logfile.NewWalk(x.s, x.s.name, from.at, limit.at)
	defer w.Close()
	wrong := x.uncheckedHeader(from.at)
	for {
		if found, err := w.Resume(); err != nil || !found {
			return limit, islands
		}
		h, isRight := x.look(w.Position)
		behind := border{at: w.Position + int64(h.Size()), next: h.End()}
		isNamed := wrong.BaseOffset == from.next && wrong.End() == h.BaseOffset
		isInside := behind.next < limit.next && behind.at < limit.at
		if isRight && from.next < h.BaseOffset && (isNamed && isInside || x.confirms(behind, limit)) {
			return border{at: w.Position, next: h.BaseOffset}, islands
		}
		if isRight {
			islands = append(islands, island{border{w.Position, h.BaseOffset}, behind})
		}
		// skip the content of this batch, because a batch nested in a record is not a batch of the log
		w.Position = max(w.Position, behind.at-1)
	}
}

// confirms reports whether the bytes at the position from.at confirm that the log continues there with the offset
// from.next.
func (x *examination) confirms(from, limit border) bool {
	if from.at >= limit.at || from.next >= limit.next {
		return from == limit
	}
	return x.uncheckedHeader(from.at).BaseOffset == from.next || x.byLengths(from, limit) != nil
}
