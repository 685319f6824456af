package convert

import (
	"iter"

	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/record"
)

// Decided is a whole batch with the right checksum, and whether its records count.
type Decided struct {
	record.Header
	Bytes []byte
	// IsVoid: it is aborted, or a marker.
	IsVoid bool
}

// EachBatch goes over the whole batches of an answer. An error ends it.
func EachBatch(f source.Fetched) iter.Seq2[Decided, *source.Error] {
	return func(yield func(Decided, *source.Error) bool) {
		for b, err := range batchesOf(f.Batches, f.Aborted) {
			if !yield(Decided{Header: b.Header, Bytes: b.bytes, IsVoid: b.void}, err) {
				return
			}
		}
	}
}
