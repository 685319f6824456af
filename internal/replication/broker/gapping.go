package broker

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

// gapping carries a decision out in an open log.
type gapping struct {
	*givingUp
	p     *partition.Partition
	kept  string // the decision, as the gaps have it
	given []log.Wound
}

// run returns what was given up. That may be less than was missing: replicas go on repairing each other.
func (x *gapping) run(ctx context.Context) (log.Losses, error) {
	err := x.fillInPlace(ctx)
	for err == nil && len(x.p.Log().Wounds()) > 0 {
		err = x.remakeFirst(ctx)
	}
	if err == nil {
		x.b.mendNow(ctx, x.p) // nothing is wrong any more
		err = x.p.ResumeStable()
	}
	if err = errors.Join(err, x.p.Log().SealClosed()); len(x.given) == 0 {
		return nil, cmp.Or(err, ErrNothingMissing)
	}
	slices.SortFunc(x.given, func(a, b log.Wound) int { return cmp.Compare(a.From, b.From) })
	given := offsetsOf(x.given)
	x.b.o.Log.Warn("an operator gave up corrupt records", "topic", x.p.Topic(), "partition", x.id.Partition, "offsets", given.String(),
		"reason", x.Reason)
	if err != nil {
		err = fmt.Errorf("%w. Given up so far: %s", err, given)
	}
	return given, err
}

func isTooSmallForGap(w log.Wound) bool { return w.Size < record.GapMin }

// fillInPlace gives up the wounds that have room for a gap.
func (x *gapping) fillInPlace(ctx context.Context) error {
	for asked := kafka.NoOffset; ctx.Err() == nil; {
		wounds := slices.DeleteFunc(x.p.Log().Destroyed(), isTooSmallForGap)
		if len(wounds) == 0 {
			break
		}
		w := &wounds[0]
		if w.From > asked || !x.covers(log.Lost{From: w.From, To: w.To}) { // it may have been found just now
			hopeless, err := x.b.hopeless(ctx, x.p, wounds, x.Undecided)
			if len(hopeless) > 0 { // what has ended the list is met again
				asked, err = hopeless[len(hopeless)-1].To-1, x.note(ctx, offsetsOf(hopeless))
			}
			if err != nil {
				return err
			}
			continue // the wounds may have changed meanwhile
		}
		gap, err := x.p.Log().Gap(w, x.kept, x.Undecided)
		if err == nil {
			err = x.countAsReaped(w)
		}
		if err == nil {
			err = x.b.heal(x.p, w, gap)
		}
		if err != nil {
			return err
		}
		x.p.Log().NoteGap(gap, x.kept)
		x.given = append(x.given, log.Wound{From: w.From, To: soundEnd(gap)})
	}
	return ctx.Err()
}

func (x *gapping) countAsReaped(w *log.Wound) error {
	committed := min(w.To, x.p.Offsets().HighWatermark)
	if committed <= w.From {
		return nil
	}
	return x.p.Log().ChangeLedger(func(l compaction.Ledger) compaction.Ledger { return l.GivingUp(committed) })
}

// remakeFirst writes the segment of the first wound anew, with gaps that are larger than its wounds.
func (x *gapping) remakeFirst(ctx context.Context) error {
	l := x.p.Log()
	wounds := l.Destroyed()
	if len(wounds) == 0 || slices.ContainsFunc(wounds, func(w log.Wound) bool { return !isTooSmallForGap(w) }) {
		return x.fillInPlace(ctx)
	}
	if hopeless, err := x.b.hopeless(ctx, x.p, wounds, x.Undecided); len(hopeless) < len(wounds) {
		return err // without one, a wound was repaired
	}
	if err := x.countAsReaped(&wounds[len(wounds)-1]); err != nil {
		return err
	}
	own := l.Told()
	r, err := beginRemake(x.p, &wounds[0], own)
	if err != nil {
		return err
	}
	defer r.Abandon()
	gaps := 0
	for left := r.Left(); left.From < left.To; left = r.Left() {
		var batches []byte
		if gaps < len(wounds) && wounds[gaps].From == left.From {
			batches, err = l.Gap(&wounds[gaps], x.kept, x.Undecided)
			gaps++
		} else {
			batches, err = ownBatches(l, left, mendBytes)
		}
		if err := cmp.Or(err, r.AddCopy(batches, own), ctx.Err()); err != nil {
			return err
		}
	}
	lost := offsetsOf(wounds[:gaps])
	if err := x.note(ctx, lost); err != nil {
		return err
	}
	if err := r.Replace(); err != nil {
		return err
	}
	l.NoteGivenUp(lost, x.kept)
	x.given = append(x.given, wounds[:gaps]...)
	return nil
}
