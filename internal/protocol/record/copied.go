package record

import (
	"math"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
)

// A batch that is copied from another cluster keeps its offsets and its records, and belongs to no producer here.

// Disown takes the producer and the transaction off a whole, verified batch with header h, in place, and returns its header.
func Disown(b []byte, h Header) Header {
	if !h.HasProducer() && !h.Attributes.Transactional() && h.BaseSequence == kafka.NoSequence {
		return h
	}
	h.Attributes &^= attrTransactional
	h.ProducerID, h.ProducerEpoch, h.BaseSequence = kafka.NoProducerID, kafka.NoProducerEpoch, kafka.NoSequence
	return seal(b, h)
}

// AppendRest appends what a whole batch with header h has at or above from, which lies inside it, as a batch that begins
// there. It has no records where none is left.
func AppendRest(dst, batch []byte, h Header, from kafka.Offset) ([]byte, error) {
	var (
		c    Cursor
		x    Record
		rest Thinner
	)
	for c.Open(batch, &h); c.Next(&x); {
		if x.Offset >= from {
			rest.Keep(withOffsetDelta(c.Bytes(), int64(x.Offset-from)), x.Timestamp)
		}
	}
	if err := c.Err(); err != nil {
		return dst, err
	}
	h.LastOffsetDelta, h.BaseOffset = int32(h.End()-from-1), from
	return rest.Build(dst, h)
}

// withOffsetDelta encodes a record that a Cursor has read once more, with another place in its batch.
func withOffsetDelta(encoded []byte, delta int64) []byte {
	_, attributes := varint(encoded, 0)
	_, offset := varlong(encoded, attributes+1)
	_, key := varint(encoded, offset)
	body := appendVarint(append([]byte(nil), encoded[attributes:offset]...), delta)
	body = append(body, encoded[key:]...)
	return append(appendVarint(nil, int64(len(body))), body...)
}

// IsOldFormat reports whether b begins with a message of format 0 or 1, from before Kafka 0.11.
func IsOldFormat(b []byte) bool { return len(b) > posMagic && b[posMagic] < magic2 }

// Filler appends a batch without records that takes the offsets from base on, up to end or as far as one batch can reach,
// and returns its header.
func Filler(dst []byte, base, end kafka.Offset) ([]byte, Header) {
	at := len(dst)
	dst, err := AppendEmpty(dst, base, min(end, base.Add(math.MaxInt32)), kafka.NoLeaderEpoch)
	invariant.Check(err == nil, "a filler of the offsets %d to %d", base, end)
	h, _ := parseFields(dst[at:]) // it was just made
	return dst, h
}
