package repair

import (
	"errors"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// ErrNoValidBatch means that a replica replied to a request for records without a complete, valid batch.
var ErrNoValidBatch = errors.New("it has sent no sound batch; the records may not be committed yet")

// ValidEnd returns the offset after the leading batches that are complete and match their checksums, or NoOffset if
// there is no such batch.
func ValidEnd(batches []byte) kafka.Offset {
	for end := kafka.NoOffset; ; {
		h, err := record.ParseHeader(batches)
		if err != nil || h.Size() > len(batches) || record.Verify(batches[:h.Size()]) != nil {
			return end
		}
		end, batches = h.End(), batches[h.Size():]
	}
}
