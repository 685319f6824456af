package archive

import (
	"math"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// GapBatch returns a batch that takes the place of lost records from the offset `from` on, and the offset after it.
// That offset is `to`, unless one batch cannot have so many offsets.
func GapBatch(from, to kafka.Offset, reason string) ([]byte, kafka.Offset, error) {
	to = min(to, from+math.MaxInt32-1)
	// The two lengths in the batch's record may each take another byte.
	batch, err := record.AppendGap(nil, record.Gap{Base: from, End: to, Reason: reason, Size: record.GapMin + len(reason) + 2})
	return batch, to, err
}
