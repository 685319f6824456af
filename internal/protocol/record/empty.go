package record

import (
	"math"

	"holdfast/internal/protocol/kafka"
)

// An empty batch takes the place of records that compaction has removed, so that the log's offsets have no gap.
// Every client skips empty batches. Kafka's log cleaner also leaves such batches.

// AppendEmpty appends to dst a batch without records that covers the offsets [base, end). It returns ErrGapOffsets
// if the range is empty or larger than one batch can span.
func AppendEmpty(dst []byte, base, end kafka.Offset, epoch kafka.LeaderEpoch) ([]byte, error) {
	if n := end - base; n <= 0 || n > math.MaxInt32 {
		return dst, ErrGapOffsets
	}
	return appendEmpty(dst, Header{BaseOffset: base, LeaderEpoch: epoch, LastOffsetDelta: int32(end - base - 1),
		MaxTimestamp: kafka.NoTimestamp,
		ProducerID:   kafka.NoProducerID, ProducerEpoch: kafka.NoProducerEpoch, BaseSequence: kafka.NoSequence}), nil
}

// AppendEmptied appends to dst the batch with the header h, with all records removed. The batch keeps its offsets,
// and the producer fields against which that producer's next batch is validated.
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

// IsEmpty reports whether the batch has no records, for example because compaction has removed them all.
func (h Header) IsEmpty() bool { return h.Count == 0 }

// IsFiller reports whether the batch only covers offsets: it has neither records nor a producer id.
func (h Header) IsFiller() bool { return h.IsEmpty() && !h.HasProducer() }
