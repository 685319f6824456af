package log

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/logfile"
)

// Replicas that were cleaned apart have different batches, which do not fit into each other's
// wounds. Then the whole segment is made anew of what another replica has of its offsets.

// Remake begins to replace the segment of a wound with the records of a replica that has told donor.
// If one of the two has removed tombstones from there on, the other may hold the values that they
// deleted. Then it takes everything from the log start on, as far as this log lacks tombstones.
//
// Errors are those of Rewrite, and ErrChanged where the wound is gone. It waits for the disk.
func (l *Log) Remake(w *Wound, donor compaction.Told) (*Rewrite, error) {
	l.takeTurn()
	defer l.endTurn()
	if err := l.sealClosed(); err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.mu.segments, func(s *Segment) bool { return s.base == w.segment })
	if i < 0 || l.mu.cuts != w.cuts {
		return nil, fmt.Errorf("remake segment %d of log %s: %w", w.segment, l.dir, ErrChanged)
	}
	from, to, own := w.segment, l.mu.segments[i].end, l.Ledger().Reaped
	if max(own, donor.Reaped) > from {
		from, to = floorSegment(l.mu.segments, l.mu.start).base, max(to, floorSegment(l.mu.segments, own-1).end)
		from = min(from, w.segment)
	}
	if own > to { // the other replica's values would stay, and the tombstones that delete them never come
		return nil, fmt.Errorf("remake log %s before it has copied what its leader has compacted: %w", l.dir, ErrNotYet)
	}
	r, err := l.rewriteLocked(from, to)
	if err != nil {
		return nil, err
	}
	r.mends, r.start, r.donor = true, l.mu.start, donor
	return r.holdLocked(), nil
}

// Left are the offsets that are still to be copied. What is below the log start nobody has.
func (r *Rewrite) Left() Lost { return Lost{From: max(r.next, r.start), To: r.to} }

// AddCopy adds the whole batches of another replica that belong to the segments, and passes by
// those that only take offsets. They go on where Left begins: what a replica has cleaned it has
// empty batches for, and what it leaves out may be records. That is ErrOrder. If it has removed
// tombstones since the copy began, that is ErrChanged.
func (r *Rewrite) AddCopy(batches []byte, told compaction.Told) error {
	if told.Reapings != r.donor.Reapings || told.Reaped != r.donor.Reaped {
		return fmt.Errorf("remake log %s: the other replica has removed tombstones: %w", r.l.dir, ErrChanged)
	}
	r.donor = told
	for len(batches) > 0 && r.next < r.to {
		h, err := record.ParseHeader(batches)
		if err != nil || h.Size() > len(batches) {
			return err // the rest comes later
		}
		if left := r.Left(); h.BaseOffset > left.From {
			return fmt.Errorf("remake [%d, %d) of log %s: the other replica has sent the batch at %d: %w",
				left.From, left.To, r.l.dir, h.BaseOffset, logfile.ErrOrder)
		}
		if h.IsGap() || isRewritten(&h) {
			r.gaps.Add(h.BaseOffset, h.End())
		}
		if h.IsFiller() {
			err = r.skipTo(min(h.End(), r.to))
		} else {
			err = r.Add(batches[:h.Size()])
		}
		if err != nil {
			return err
		}
		batches = batches[h.Size():]
	}
	return nil
}

// setWoundsAside keeps the wrong bytes whose place a gap takes: somebody may make more of them than of the other replica's.
func (r *Rewrite) setWoundsAside() error {
	for _, s := range r.old {
		for _, w := range s.known() {
			if !slices.ContainsFunc(r.gaps, func(gap Lost) bool { return gap.From < w.To && w.From < gap.To }) {
				continue
			}
			if err := r.l.setAside(s, s.base, w.Position, w.end()); err != nil {
				return err
			}
		}
	}
	return nil
}
