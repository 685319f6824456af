package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// gapWriter carries out an operator's decision to accept a loss in an open log. It replaces unrepairable ranges
// with gaps, which are batches that cover offsets and hold no records.
type gapWriter struct {
	*lossRecorder
	p          *partition.Partition
	gapReason  string       // gapReason is the text of the operator's decision that is stored in each gap.
	checkedEnd kafka.Offset // checkedEnd is the offset below which the corrupt ranges are confirmed to be on no other replica.
	dropped    []log.Wound
}

// run replaces the unrepairable ranges with gaps and returns the offsets that were dropped. These may be fewer than
// were corrupt at first, because the replicas keep repairing each other.
func (x *gapWriter) run(ctx context.Context) (log.Losses, error) {
	err := x.replaceAll(ctx)
	if err == nil {
		x.repairer.mendNow(ctx, x.p) // No corrupt range is left, so this call clears the recorded corruption.
		err = x.p.ResumeStable()
	}
	if err = errors.Join(err, x.p.Log().SealClosed()); len(x.dropped) == 0 {
		return nil, cmp.Or(err, ErrNothingMissing)
	}
	slices.SortFunc(x.dropped, func(a, b log.Wound) int { return cmp.Compare(a.From, b.From) })
	dropped := offsetsOf(x.dropped)
	x.repairer.o.Log.Warn("an operator gave up corrupt records", "topic", x.p.Topic(), "partition", x.id.Partition,
		"offsets", dropped.String(), "reason", x.Reason)
	if err != nil {
		err = fmt.Errorf("%w. Given up so far: %s", err, dropped)
	}
	return dropped, err
}

func isTooSmallForGap(w log.Wound) bool { return w.Size < record.GapMin }

// replaceAll replaces the corrupt ranges with gaps in offset order, because the transaction markers that a gap
// needs depend on the records before it.
func (x *gapWriter) replaceAll(ctx context.Context) (err error) {
	for err == nil && ctx.Err() == nil {
		switch corrupt := x.p.Log().Destroyed(); {
		case len(corrupt) == 0:
			return nil
		case corrupt[0].From < x.checkedEnd && x.covers(log.Lost{From: corrupt[0].From, To: corrupt[0].To}):
			if err = x.fillInPlace(corrupt); errors.Is(err, record.ErrGapSize) {
				err = x.remakeFirst(ctx, corrupt)
			}
		default: // This range is not checked or not in the loss ledger yet. It may have been found just now.
			err = x.prepare(ctx, corrupt)
		}
		if errors.Is(err, log.ErrMoreCorruption) {
			err = nil
		}
	}
	return cmp.Or(err, ctx.Err())
}

// prepare records in the loss ledger the leading corrupt ranges that no replica can repair. If a gap would not fit
// into the bytes of its range, prepare rewrites the first corrupt segment instead.
func (x *gapWriter) prepare(ctx context.Context, corrupt []log.Wound) error {
	err := x.p.Log().Transactions().CheckLostMarkers(x.Undecided)
	if errors.Is(err, record.ErrGapSize) || slices.ContainsFunc(corrupt, isTooSmallForGap) {
		return x.remakeFirst(ctx, corrupt)
	}
	if err != nil {
		return err
	}
	lost, err := x.repairer.unrepairable(ctx, x.p, corrupt)
	if len(lost) == 0 {
		return err
	}
	x.checkedEnd = lost[len(lost)-1].To // If an error cut the list short, a later iteration runs into that error again.
	return x.commit(ctx, offsetsOf(lost))
}

// checkUnchanged returns log.ErrMoreCorruption if the log's corrupt ranges differ from the given list. It is called
// after a search for transaction markers, because that search skips ranges that were found after the list was made.
func (x *gapWriter) checkUnchanged(corrupt []log.Wound) error {
	if !slices.Equal(offsetsOf(corrupt), offsetsOf(x.p.Log().Destroyed())) {
		return log.ErrMoreCorruption
	}
	return nil
}

// fillInPlace overwrites the first corrupt range with a gap.
func (x *gapWriter) fillInPlace(corrupt []log.Wound) error {
	w := &corrupt[0]
	gap, err := x.p.Log().Gap(w, x.gapReason, x.Undecided)
	if err = cmp.Or(x.checkUnchanged(corrupt), err); err == nil {
		err = x.countAsReaped(w)
	}
	if err == nil {
		err = x.repairer.heal(x.p, w, gap)
	}
	if err != nil {
		return err
	}
	x.p.Log().NoteGap(gap, x.gapReason)
	x.dropped = append(x.dropped, log.Wound{From: w.From, To: ValidEnd(gap)})
	return nil
}

func (x *gapWriter) countAsReaped(w *log.Wound) error {
	committed := min(w.To, x.p.Offsets().HighWatermark)
	if committed <= w.From {
		return nil
	}
	return x.p.Log().ChangeLedger(func(l compaction.Ledger) compaction.Ledger { return l.BeforeLoss(committed) })
}

// remakeFirst rewrites the segment that holds the first corrupt range, with gaps in place of the corrupt ranges. In
// a rewritten segment, a gap may be larger than the bytes that it replaces.
func (x *gapWriter) remakeFirst(ctx context.Context, corrupt []log.Wound) error {
	if unrepairable, err := x.repairer.unrepairable(ctx, x.p, corrupt); len(unrepairable) < len(corrupt) {
		return err // If err is nil, one of the ranges has just been repaired.
	}
	l := x.p.Log()
	gaps, err := l.GapsForRemake(corrupt, x.gapReason, x.Undecided)
	if err := cmp.Or(x.checkUnchanged(corrupt), err); err != nil {
		return err
	}
	if err := x.countAsReaped(&corrupt[len(corrupt)-1]); err != nil {
		return err
	}
	own := l.CompactionState()
	r, err := beginRemake(x.p, &corrupt[0], own)
	if err != nil {
		return err
	}
	defer r.Abandon()
	l.NarrowCorruptRanges()
	used := 0
	for left := r.Remaining(); left.From < left.To; left = r.Remaining() {
		var batches []byte
		if used < len(corrupt) && corrupt[used].From == left.From {
			batches = gaps[used]
			used++
		} else {
			batches, err = ownBatches(l, left, MendBytes)
		}
		if err := cmp.Or(err, r.AddCopy(batches, own), ctx.Err()); err != nil {
			return err
		}
	}
	lost := offsetsOf(corrupt[:used])
	if err := x.commit(ctx, lost); err != nil {
		return err
	}
	if err := r.Replace(); err != nil {
		return err
	}
	l.NoteGivenUp(lost, x.gapReason)
	x.dropped = append(x.dropped, corrupt[:used]...)
	return nil
}
