package log

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/logfile"
)

// Replicas that were compacted independently have different batches, so one replica's bytes do not fit into a
// corrupt range of another. In that case the whole segment is rebuilt from the other replica's batches for the same
// offsets.

// Remake starts replacing the segment that contains the corrupt range w with the records of another replica, whose
// compaction state is `donor`. If either replica has removed tombstones in or after that segment, the other may
// still hold the deleted values. Remake then replaces everything from the log start offset up to at least this
// log's last removed tombstone.
//
// The errors are those of Log.Rewrite, and ErrChanged if w is out of date. The call blocks on disk I/O.
func (l *Log) Remake(w *Wound, donor compaction.PeerState) (*Rewrite, error) {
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
	if own > to { // the other replica's deleted values would be copied without their tombstones
		return nil, fmt.Errorf("remake log %s before it has copied what its leader has compacted: %w", l.dir, ErrNotYet)
	}
	r, err := l.rewriteLocked(from, to)
	if err != nil {
		return nil, err
	}
	r.isRepair, r.start, r.donor = true, l.mu.start, donor
	return r.holdLocked(), nil
}

// Remaining returns the offsets that still have to be copied from the other replica. Offsets below the log start
// offset are excluded, because no replica has them.
func (r *Rewrite) Remaining() Lost { return Lost{From: max(r.next, r.start), To: r.to} }

// AddCopy adds the whole batches from another replica that fall into the rewritten range, skipping filler batches.
// The batches must continue at the start of Remaining. A replica has empty batches for compacted offsets, so
// omitted offsets may be records and cause ErrOrder. If the other replica has removed tombstones since the copy
// began, the error is ErrChanged.
func (r *Rewrite) AddCopy(batches []byte, state compaction.PeerState) error {
	if state.ReapCount != r.donor.ReapCount || state.Reaped != r.donor.Reaped {
		return fmt.Errorf("remake log %s: the other replica has removed tombstones: %w", r.l.dir, ErrChanged)
	}
	r.donor = state
	for len(batches) > 0 && r.next < r.to {
		h, err := record.ParseHeader(batches)
		if err != nil || h.Size() > len(batches) {
			return err // an incomplete batch is not an error, and arrives in full with the next call
		}
		if left := r.Remaining(); h.BaseOffset > left.From {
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

// setCorruptAside saves the corrupt bytes that a gap from the other replica is about to replace. An operator may be
// able to recover more from these bytes than from the other replica.
func (r *Rewrite) setCorruptAside() error {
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
