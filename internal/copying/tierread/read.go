package tierread

import (
	"bytes"
	"fmt"
	"time"

	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// windowMax is the largest read-ahead, in downloads of records. A download has about 1 MiB, or one small chunk.
const windowMax = 16

// Read implements partition.EvictedRecords.
func (r *Reader) Read(q partition.EvictedRequest) partition.EvictedResult {
	s := selection{to: q.To, maxBytes: q.MaxBytes, minOne: q.MinOne}
	r.mu.Lock()
	result := r.readLocked(q, &s)
	r.mu.Unlock()
	if len(s.parts) == 1 {
		result.Batches = s.parts[0]
	} else if len(s.parts) > 1 {
		result.Batches = bytes.Join(s.parts, nil)
	}
	return result
}

func (r *Reader) readLocked(q partition.EvictedRequest, s *selection) partition.EvictedResult {
	if r.ctx.Err() != nil {
		return partition.EvictedResult{Err: errStopped}
	}
	now := r.o.Clock.Now()
	h := r.historyOf(q.ID)
	h.wake = q.Wake
	defer r.startQueued(now)
	var start *item // start holds q.From, if no record follows q.From in that item.
	for at := q.From; at < q.To; {
		it, err := r.ask(h, at, now)
		switch {
		case err != nil:
			r.noteFailure(h, at, err, now)
			return partition.EvictedResult{Err: err}
		case it.isPending():
			r.readAhead(h, it, q.To, now)
			return partition.EvictedResult{End: at, Downloading: it.done}
		}
		if first := it.batches.firstFrom(at); first < len(it.batches.index) {
			return r.serve(h, it, first, s, now)
		}
		// Remember how far the offsets are empty, so that a long run of aborted records need not fit into the cache.
		if start == nil {
			start = it
		}
		at = max(it.To, it.emptyTo)
		start.emptyTo = at
		r.markServed(it, start)
	}
	return partition.EvictedResult{End: q.To}
}

// serve selects the batches of `it` from the index `first` on, and those of the downloaded items that follow.
func (r *Reader) serve(h *history, it *item, first int, s *selection, now time.Time) partition.EvictedResult {
	if it.batches.index[first].base >= s.to {
		r.markServed(it, it)
		return partition.EvictedResult{End: s.to}
	}
	for {
		next := s.add(&it.batches, first)
		if next == first {
			break
		}
		it.isBegun = true
		isWhole := next == len(it.batches.index)
		if rest := it.batches.index[it.batches.firstFrom(s.end):]; len(rest) == 0 || rest[0].base >= s.to {
			r.markServed(it, it)
		}
		following := h.deepest(s.end)
		if !isWhole || following == nil || following.Level != archivestore.LevelRecords || !following.isReady() {
			break
		}
		if len(following.batches.index) == 0 || following.batches.index[0].base != s.end {
			break
		}
		h.noteAsked(following, now)
		it, first = following, 0
	}
	r.readAhead(h, it, s.to, now)
	return partition.EvictedResult{Base: s.base, End: s.end}
}

// ask returns the item with the records at an offset, or else the pending item that a reader of the offset waits for.
func (r *Reader) ask(h *history, at kafka.Offset, now time.Time) (*item, error) {
	it, missing, err := r.resolve(h, at, now)
	if err != nil {
		return nil, err
	}
	if it == nil {
		if len(h.items) >= itemsMax {
			return nil, fmt.Errorf("readers of the partition wait for %d downloads already", itemsMax)
		}
		it = h.add(missing, now)
		r.queue = append(r.queue, it)
	}
	h.noteAsked(it, now)
	if it.isPending() && r.isStalled(it, now) {
		return nil, errStalled
	}
	return it, it.err
}

var errStalled = fmt.Errorf("the store has not answered for %v", stallTimeout)

// resolve follows the cached lists towards an offset. It returns the item at which that ends: records, or a list that
// is pending or has failed. If the next extent on the way has no item yet, resolve returns that extent instead.
func (r *Reader) resolve(h *history, at kafka.Offset, now time.Time) (_ *item, missing location, _ error) {
	it := h.deepest(at)
	if it == nil {
		source := r.o.Source(h.id)
		if source.Manifest.Name == "" || at >= source.Evictable {
			return nil, missing, errUnlisted(at)
		}
		return nil, location{archivestore.ManifestExtent(source.Manifest, at, source.Evictable), source}, nil
	}
	if it.Level == archivestore.LevelRecords || !it.isReady() {
		return it, missing, nil
	}
	it.usedAt = now
	x, _ := extentAt(it.parts, at) // A downloaded list has no hole.
	return nil, location{x, it.source}, nil
}

// readAhead starts the downloads that follow `it`, as far as its window reaches. Reading ahead never delays a download
// that a reader waits for, and leaves half of the cache to those.
func (r *Reader) readAhead(h *history, it *item, to kafka.Offset, now time.Time) {
	r.startQueued(now)
	for at, left := it.To, it.window; at < to && left > 0; {
		next, missing, err := r.resolve(h, at, now)
		if err != nil {
			return
		}
		if next == nil {
			if len(r.queue) > 0 || len(h.items) >= itemsMax || !r.admit(missing.Extent, r.o.CacheBytes/2, now) {
				return
			}
			next = h.add(missing, now)
			r.start(next, now)
		}
		if next.err != nil || next.Level < archivestore.LevelChunk {
			return
		}
		at, left = next.To, left-max(1, next.Bytes>>20)
	}
}

// noteAsked records that a reader has arrived at an item. A reader that continues from the previous item keeps its
// read-ahead window, and the window doubles if the reader has to wait.
func (h *history) noteAsked(it *item, now time.Time) {
	it.usedAt = now
	if it.isAsked {
		return
	}
	it.isAsked = true
	before := h.deepest(it.From - 1)
	if it.Level != archivestore.LevelRecords || before == nil || before.Level != archivestore.LevelRecords || !before.isAsked {
		return
	}
	if it.window = before.window; it.isPending() {
		it.window = min(max(2, 2*it.window), windowMax)
	}
}
