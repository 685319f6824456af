package compactionsvc

import (
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// A group of segments that is replaced at once has at most groupSegmentsMax segments. The group also ends once its
// input reaches groupBytesMax or its output reaches half of segment.bytes, because the output needs extra disk
// space until the swap.
const (
	groupSegmentsMax = 256
	groupBytesMax    = 1 << 30
)

// segmentGroup is a run of consecutive segments that compaction replaces in one swap.
type segmentGroup struct {
	rewrite  *log.Rewrite // rewrite is nil if the disk had no room for the output.
	from, to kafka.Offset
	segments int
	bytes    int64 // bytes is the size of the old segments.
	changed  bool  // changed is true if compaction removes anything.
}

// compactGroup compacts the next group of segments and removes them from r.todo.
func (r *Round) compactGroup() error {
	start := r.p.Log().Start() // Retention may have moved the log start.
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
	// The segment is kept unchanged, and is only counted for the summary.
	if x.rewrite == nil || !x.changed && x.segments == 1 {
		if x.changed { // Superseded values remain in this segment, so their tombstones must remain too.
			r.skipped = true
			r.reapOnlyBelow(0)
		}
		r.Summary.After += x.bytes
		return r.receipt.Compare(r.read(x.from, x.to), r.out.open(&logReader{r.p.Log(), x.from, x.to}, x.from, x.to))
	}
	if err := x.rewrite.EndAt(x.to); err != nil {
		return err
	}
	files, err := x.rewrite.Written()
	if err != nil {
		return err
	}
	r.receipt.ReapedEnd = 0
	err = r.receipt.Compare(r.read(x.from, x.to), outputReader{r.out.open(files, x.rewrite.From(), x.to)})
	if r.job.Faults.noReceipt() {
		err = nil
	}
	if err != nil {
		return err
	}
	r.Summary.After += x.rewrite.Size()
	return r.replace(x.rewrite)
}

// outputReader reads the batches of newly written segments. It reports corruption as a verification mismatch,
// because the log itself is not damaged.
type outputReader struct{ *batchReader }

// Next implements compaction.Batches.
func (w outputReader) Next() ([]byte, *record.Header, error) {
	batch, h, err := w.batchReader.Next()
	if wrong, ok := errors.AsType[*corruptBatchError](err); ok {
		err = &compaction.MismatchError{Offset: wrong.from, Why: "what was written cannot be read back"}
	}
	return batch, h, err
}

// replace swaps the rewritten segments into the log. It fails if, since the round began, the settings have changed
// to keep more or a replica has fallen behind the removed tombstones.
func (r *Round) replace(rewrite *log.Rewrite) error {
	now, err := r.reassess()
	if err != nil {
		return err
	}
	reaped := r.receipt.ReapedEnd
	if reaped > 0 && now.ReapableOnAll < max(reaped, now.Ledger.Reaped) {
		return fmt.Errorf("a replica has fallen behind the tombstones that were to be removed: %w", log.ErrChanged)
	}
	if err := r.cleaning.Replace(rewrite, r.used, reaped); err != nil {
		return err
	}
	return r.p.Log().SweepReplaced()
}

// write writes the retained records of the next group of segments in r.todo to new files, skipping offsets below
// the log start `start`.
func (r *Round) write(start kafka.Offset) (x segmentGroup, err error) {
	spare, err := r.job.WritableBytes()
	if err != nil {
		return x, err
	}
	list := r.sameAge(r.todo[:min(len(r.todo), groupSegmentsMax)])
	x.from = max(list[0].Base, start)
	if x.rewrite, err = r.p.Log().Rewrite(list[0].Base, list[len(list)-1].End); err != nil {
		return x, err
	}
	enough := r.p.Config().SegmentBytes / 2
	for _, s := range list {
		if x.segments > 0 && (x.rewrite == nil || x.rewrite.Size() >= enough || x.rewrite.Size()+s.Size > spare ||
			x.bytes >= groupBytesMax) {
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
			// The disk has no room. Keep reading to find out whether the segment would change at all.
			if x.rewrite.Size()+int64(len(left)) > spare {
				x.rewrite.Abandon()
				x.rewrite = nil
				return nil
			}
			if err := x.rewrite.Add(left); err != nil {
				return err
			}
			r.unthrottled += len(left)
			return nil
		})
		if err != nil {
			return x, err
		}
		x.to, x.segments, x.bytes = s.End, x.segments+1, x.bytes+s.Size
	}
	return x, nil
}

// sameAge returns the leading segments that are close enough in age to be merged. Retention deletes a segment only
// when its newest record has expired, so old records that were repeatedly merged with new records would never be
// deleted.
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
