package log

import (
	"cmp"
	"context"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// HasRemovedRecords reports whether a batch in [from, to) has fewer records than offsets. It is false for batches that cannot
// be read. The call blocks on disk I/O.
func (l *Log) HasRemovedRecords(from, to kafka.Offset) (isFound bool) {
	_ = l.eachHeader(from, min(to, l.End()), func(h *record.Header) bool {
		isFound = kafka.Offset(h.Count) < h.End()-h.BaseOffset
		return !isFound
	})
	return isFound
}

// CountRecords returns the number of records in the batches that overlap [from, to), without transaction markers. It reads
// every batch header, and blocks on disk I/O.
func (l *Log) CountRecords(ctx context.Context, from, to kafka.Offset) (count int64, _ error) {
	err := l.eachHeader(from, to, func(h *record.Header) bool {
		if !h.Attributes.Control() {
			count += int64(h.Count)
		}
		return h.End() < to && ctx.Err() == nil
	})
	return count, cmp.Or(err, ctx.Err())
}

// eachHeader visits the batches from the offset `from` until they reach `to`, or `visit` returns false.
func (l *Log) eachHeader(from, to kafka.Offset, visit func(*record.Header) bool) (err error) {
	for wantsMore := true; from < to && wantsMore && err == nil; {
		rng, ok := l.readPiece(from, to)
		if !ok {
			return fmt.Errorf("offset %d is not in the log, or cannot be read", from)
		}
		err = l.eachBatch(rng, false, func(h *record.Header, _ bool) bool {
			wantsMore = visit(h)
			return wantsMore
		})
		from = rng.End
	}
	return err
}
