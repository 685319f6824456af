package mirror

import (
	"iter"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/record"
)

// VerifiedBatch is a complete fetched batch with a valid checksum. It also says whether a read_committed consumer
// would skip the batch.
type VerifiedBatch struct {
	record.Header
	Bytes []byte
	// IsAbortedOrMarker is true if the batch belongs to an aborted transaction or is a transaction marker.
	IsAbortedOrMarker bool
}

// EachBatch iterates over the complete batches of a fetch response. The iteration ends after the first error.
func EachBatch(f mirrorsource.Fetched) iter.Seq2[VerifiedBatch, *mirrorsource.Error] {
	return func(yield func(VerifiedBatch, *mirrorsource.Error) bool) {
		for b, err := range batchesOf(f.Batches, f.Aborted) {
			if !yield(VerifiedBatch{Header: b.Header, Bytes: b.bytes, IsAbortedOrMarker: b.abortedOrMarker}, err) {
				return
			}
		}
	}
}
