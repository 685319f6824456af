package log

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// HasRemovedRecords reports whether a batch in [from, to) has fewer records than offsets. It is false for batches that cannot
// be read. The call blocks on disk I/O.
func (l *Log) HasRemovedRecords(from, to kafka.Offset) (isFound bool) {
	for to = min(to, l.End()); from < to && !isFound; {
		rng, ok := l.readPiece(from, to)
		if !ok {
			return false
		}
		err := l.eachBatch(rng, false, func(h *record.Header, _ bool) bool {
			isFound = isFound || kafka.Offset(h.Count) < h.End()-h.BaseOffset
			return !isFound
		})
		if err != nil {
			break
		}
		from = rng.End
	}
	return isFound
}
