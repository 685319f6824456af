package tierread

import (
	"bytes"
	"cmp"
	"fmt"
	"time"

	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

var errStalled = fmt.Errorf("the store has not answered for %v", stallTimeout)

// Read implements partition.EvictedRecords.
func (r *Reader) Read(q partition.EvictedRequest) partition.EvictedResult {
	r.mu.Lock()
	result, pieces := r.readLocked(q)
	r.mu.Unlock() // The caller may hold locks, so the end of its scan or the next tick wakes other readers.
	if len(pieces) == 1 {
		result.Batches = pieces[0]
	} else if len(pieces) > 1 {
		result.Batches = bytes.Join(pieces, nil)
	}
	return result
}

// readLocked returns the batches for a reader inside the broker as `pieces`.
func (r *Reader) readLocked(q partition.EvictedRequest) (_ partition.EvictedResult, pieces [][]byte) {
	if r.ctx.Err() != nil {
		return partition.EvictedResult{Err: errStopped}, nil
	}
	now, p := r.o.Clock.Now(), r.positionOf(q)
	if p == nil {
		return partition.EvictedResult{End: q.From, Downloading: q.Consumer.(*consumer).changes()}, nil
	}
	if p.by.isInternal {
		defer r.schedule(p.by, now)
	}
	hasMoved := p.noteRead(q, now)
	it, _, err := r.advance(p, now)
	switch {
	case p.at >= p.to:
		return partition.EvictedResult{End: q.To}, nil
	case it != nil && it.isReady() && r.mayServe(p, it):
		return r.serve(p, it, selection{to: q.To, maxBytes: q.MaxBytes, minOne: q.MinOne}, now)
	case it != nil && r.isStalled(it, now):
		err = errStalled
	}
	if err = cmp.Or(err, p.err); err != nil {
		r.noteFailure(p.of, p.at, err, now)
		r.drop(p) // The consumer's other partitions get their turns before this one is tried again.
		return partition.EvictedResult{Err: err}, nil
	}
	if p.isAwaited = true; hasMoved {
		p.widenWindow()
	}
	return partition.EvictedResult{End: p.at, Downloading: p.by.changes()}, nil
}

// mayServe reports whether a position's consumer may get the cached records of `it` now.
func (r *Reader) mayServe(p *position, it *item) bool {
	return p.by.isInternal || p.holds(it) || r.hasRoom(p.by, it.Extent)
}

// serve selects the batches of `it` from the position on, and those of the cached items that follow.
func (r *Reader) serve(p *position, it *item, s selection, now time.Time) (result partition.EvictedResult, pieces [][]byte) {
	c := p.by
	for x, first := it, it.batches.firstFrom(p.at); ; first = 0 {
		next := s.add(&x.batches, first)
		if next == first {
			break
		}
		x.usedAt = now
		if from, to := x.batches.bounds(first, next); c.isInternal {
			pieces = append(pieces, x.batches.bytes[from:to:to])
		} else {
			result.Parts = append(result.Parts, r.newReplyPart(c, x, from, to))
		}
		if next < len(x.batches.index) {
			break
		}
		if x = p.of.deepest(s.end); x == nil || len(x.batches.index) == 0 || x.batches.index[0].base != s.end || !r.mayServe(p, x) {
			break
		}
	}
	if s.size == 0 {
		return result, nil // The reply has no room for the first batch.
	}
	// The turn lasts until the whole download is served, so that nothing is downloaded twice.
	r.takeTurn(p, it)
	p.from, p.at, p.displaced, p.err, p.isWanted = s.end, s.end, 0, nil, p.isSequential
	if _, _, err := r.advance(p, now); err != nil || p.from >= p.to {
		r.drop(p)
	} else {
		c.positions = append(without(c.positions, p), p)
	}
	result.Base, result.End = s.base, s.end
	return result, pieces
}

// resolve follows the cached lists towards an offset. It returns the location at which that ends: records, or a list
// that is not downloaded. It also returns the location's item, if there is one, and the error of its download.
func (r *Reader) resolve(h *history, at kafka.Offset, now time.Time) (*item, location, error) {
	it := h.deepest(at)
	if it == nil {
		source := r.o.Source(h.id)
		if source.Manifest.Name == "" || at >= source.Evictable {
			return nil, location{}, errUnlisted(at)
		}
		return nil, location{archivestore.ManifestExtent(source.Manifest, at, source.Evictable), source}, nil
	}
	if !it.isList() {
		return it, it.location, it.err
	}
	it.usedAt = now
	x, _ := extentAt(it.parts, at) // A downloaded list has no hole.
	return nil, location{x, it.source}, nil
}
