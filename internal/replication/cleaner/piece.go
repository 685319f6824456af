package cleaner

import (
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// What is replaced at once is at most so many segments. It ends with the segment in which it reaches
// so many bytes, or half of segment.bytes of what stays: until the exchange, that needs room twice.
const (
	pieceSegments = 256
	pieceBytes    = 1 << 30
)

// piece is segments that are replaced at once.
type piece struct {
	rewrite  *log.Rewrite // nil: there was no room
	from, to kafka.Offset
	segments int
	bytes    int64 // of the old ones
	changed  bool  // something is removed
}

// piece cleans the first segments of todo, and takes them off.
func (r *Round) piece() error {
	start := r.p.Log().Start() // retention goes on meanwhile
	if r.todo = slices.DeleteFunc(r.todo, func(s compaction.Segment) bool { return s.End <= start }); len(r.todo) == 0 {
		return nil
	}
	x, err := r.write(start)
	if x.rewrite != nil {
		defer x.rewrite.Abandon()
	}
	if err != nil {
		return err
	}
	r.todo = r.todo[x.segments:]
	r.Summary.Before += x.bytes
	if x.rewrite == nil || !x.changed && x.segments == 1 { // it stays, and is only counted
		if x.changed { // older values may stay, and so must their tombstones
			r.skipped = true
			r.reapOnlyBelow(0)
		}
		r.Summary.After += x.bytes
		return r.receipt.Compare(r.read(x.from, x.to), r.out.open(&logBytes{r.p.Log(), x.from, x.to}, x.from, x.to))
	}
	if err := x.rewrite.EndAt(x.to); err != nil {
		return err
	}
	files, err := x.rewrite.Written()
	if err != nil {
		return err
	}
	r.receipt.ReapedEnd = 0
	err = r.receipt.Compare(r.read(x.from, x.to), written{r.out.open(files, x.rewrite.From(), x.to)})
	if r.job.Faults.noReceipt() {
		err = nil
	}
	if err != nil {
		return err
	}
	r.Summary.After += x.rewrite.Size()
	return r.replace(x.rewrite)
}

// written are the batches of new files: what is wrong with them is no damage of the log.
type written struct{ *batches }

// Next implements compaction.Batches.
func (w written) Next() ([]byte, *record.Header, error) {
	batch, h, err := w.batches.Next()
	if wrong, ok := errors.AsType[*wrongBytes](err); ok {
		err = &compaction.MismatchError{Offset: wrong.from, Why: "what was written cannot be read back"}
	}
	return batch, h, err
}

// replace makes the exchange, unless a reason against it has come up since the round began.
func (r *Round) replace(rewrite *log.Rewrite) error {
	now, err := r.lookAgain()
	if err != nil {
		return err
	}
	reaped := r.receipt.ReapedEnd
	if reaped > 0 && now.Everywhere < max(reaped, now.Ledger.Reaped) {
		return fmt.Errorf("a replica has fallen behind the tombstones that were to be removed: %w", log.ErrChanged)
	}
	if err := r.cleaning.Replace(rewrite, r.used, reaped); err != nil {
		return err
	}
	return r.p.Log().SweepReplaced()
}

// write writes what stays of the first segments of todo, from the log start on.
func (r *Round) write(start kafka.Offset) (x piece, err error) {
	spare, err := r.job.Spare()
	if err != nil {
		return x, err
	}
	list := r.sameAge(r.todo[:min(len(r.todo), pieceSegments)])
	x.from = max(list[0].Base, start)
	if x.rewrite, err = r.p.Log().Rewrite(list[0].Base, list[len(list)-1].End); err != nil {
		return x, err
	}
	enough := r.p.Config().SegmentBytes / 2
	for _, s := range list {
		if x.segments > 0 && (x.rewrite == nil || x.rewrite.Size() >= enough || x.rewrite.Size()+s.Size > spare || x.bytes >= pieceBytes) {
			break
		}
		err = r.read(max(s.Base, x.from), s.End).each(func(batch []byte, h *record.Header) error {
			left, changed, err := r.round.Filter(batch, h)
			if f := r.job.Faults; f.Plants(f.DropMarkers) && h.Attributes.Control() {
				left, changed = nil, true
			}
			if x.changed = x.changed || changed; err != nil || left == nil || x.rewrite == nil {
				return err
			}
			if x.rewrite.Size()+int64(len(left)) > spare { // the rest is read to see whether that matters
				x.rewrite.Abandon()
				x.rewrite = nil
				return nil
			}
			if err := x.rewrite.Add(left); err != nil {
				return err
			}
			r.unpaid += len(left)
			return nil
		})
		if err != nil {
			return x, err
		}
		x.to, x.segments, x.bytes = s.End, x.segments+1, x.bytes+s.Size
	}
	return x, nil
}

// sameAge returns the first segments as far as they may become one. Retention deletes a segment when
// its youngest record is old enough: old records that are merged with young ones again and again
// would stay for ever.
func (r *Round) sameAge(list []compaction.Segment) []compaction.Segment {
	c := r.p.Config()
	if !c.Delete {
		return list
	}
	span := kafka.Timestamp(c.SegmentMs)
	if c.RetentionMs >= 0 {
		span = min(span, kafka.Timestamp(c.RetentionMs/8+1))
	}
	n := 1
	for n < len(list) && list[n].Newest/span == list[0].Newest/span {
		n++
	}
	return list[:n]
}
