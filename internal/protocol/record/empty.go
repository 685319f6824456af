package record

import (
	"math"

	"holdfast/internal/protocol/kafka"
)

// An empty batch stands where a cleaner has removed records: offsets go on without a hole, and
// every client steps over it. Kafka's cleaner leaves such batches, too.

// AppendEmpty appends a batch without records that takes the offsets [base, end). end is at
// most so far away as a batch can reach.
func AppendEmpty(dst []byte, base, end kafka.Offset, epoch kafka.LeaderEpoch) ([]byte, error) {
	if n := end - base; n <= 0 || n > math.MaxInt32 {
		return dst, ErrGapOffsets
	}
	return appendEmpty(dst, Header{BaseOffset: base, LeaderEpoch: epoch, LastOffsetDelta: int32(end - base - 1),
		MaxTimestamp: kafka.NoTimestamp,
		ProducerID:   kafka.NoProducerID, ProducerEpoch: kafka.NoProducerEpoch, BaseSequence: kafka.NoSequence}), nil
}

// AppendEmptied appends what is left of a batch whose records were all removed: its offsets and
// what its producer's next batch is compared with.
func AppendEmptied(dst []byte, h Header) []byte {
	h.Attributes &^= attrCodecMask | attrDeleteHorizon
	return appendEmpty(dst, h)
}

func appendEmpty(dst []byte, h Header) []byte {
	h.BaseTimestamp, h.Count = kafka.NoTimestamp, 0
	at := len(dst)
	dst = append(dst, make([]byte, HeaderSize)...)
	seal(dst[at:], h)
	return dst
}

// IsEmpty reports whether a cleaner has left the batch without records.
func (h Header) IsEmpty() bool { return h.Count == 0 }

// IsFiller reports whether the batch only takes offsets: nothing else is left of what was there.
func (h Header) IsFiller() bool { return h.IsEmpty() && !h.HasProducer() }
