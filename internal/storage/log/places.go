package log

import "holdfast/internal/protocol/kafka"

// place says that a batch begins at position in the segment at base, and that
// its first offset is offset.
type place struct {
	offset, base kafka.Offset
	position     int64
}

const (
	recentBatchesMax = 64
	readCursorsMax   = 16
)

// places is a ring that holds the newest ones. It has no memory before the first, and grows
// with them.
type places struct {
	ring []place
	n    int // ever added
}

func (r *places) push(p place, most int) {
	if len(r.ring) < most {
		r.ring = append(r.ring, p)
	} else {
		r.ring[r.n%most] = p
	}
	r.n++
}

// clear forgets everything, and gives the memory back.
func (r *places) clear() { *r = places{} }

// recentBatches remembers where the newest batches begin, so that neither a
// consumer at the tail nor a high watermark just behind it costs a read to be
// found. The zero value is empty.
type recentBatches struct{ places }

func (r *recentBatches) add(offset, base kafka.Offset, position int64) {
	r.push(place{offset, base, position}, recentBatchesMax)
}

// find returns the place of the batch that begins at offset in the segment at
// base.
func (r *recentBatches) find(offset, base kafka.Offset) (int64, bool) {
	for i := r.n - 1; i >= max(0, r.n-recentBatchesMax); i-- {
		p := &r.ring[i%recentBatchesMax]
		if p.offset == offset && p.base == base {
			return p.position, true
		}
		if p.offset < offset {
			break // they ascend
		}
	}
	return 0, false
}

// readCursors remembers where the latest reads ended, because a consumer that
// catches up continues there.
type readCursors struct {
	places
	sweeps coldReaders
}

func (r *readCursors) clear() { *r = readCursors{} }

func (r *readCursors) add(p place) { r.push(p, readCursorsMax) }

func (r *readCursors) find(offset, base kafka.Offset) (int64, bool) {
	for i := range min(r.n, readCursorsMax) {
		if p := &r.ring[i]; p.offset == offset && p.base == base {
			return p.position, true
		}
	}
	return 0, false
}
