package record

import (
	"math"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
)

// This file has helpers for batches that are copied from another cluster. Such a batch keeps its offsets and
// records, but belongs to no producer of this cluster.

// StripProducer clears the producer id, producer epoch, base sequence and transactional flag of the batch b in
// place, and returns the new header. b must be a complete, verified batch with the header h.
func StripProducer(b []byte, h Header) Header {
	if !h.HasProducer() && !h.Attributes.Transactional() && h.BaseSequence == kafka.NoSequence {
		return h
	}
	h.Attributes &^= attrTransactional
	h.ProducerID, h.ProducerEpoch, h.BaseSequence = kafka.NoProducerID, kafka.NoProducerEpoch, kafka.NoSequence
	return seal(b, h)
}

// AppendSuffix appends to dst a new batch that starts at the offset `from` and has the records of `batch` from that
// offset on. `batch` must be complete, have the header h, and span `from`. The new batch is empty if no record
// remains.
func AppendSuffix(dst, batch []byte, h Header, from kafka.Offset) ([]byte, error) {
	var (
		c    Cursor
		x    Record
		rest SubsetBuilder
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

// withOffsetDelta returns a copy of an encoded record, as returned by Cursor.Bytes, with its offset delta replaced
// by `delta`.
func withOffsetDelta(encoded []byte, delta int64) []byte {
	_, attributes := varint(encoded, 0)
	_, offset := varlong(encoded, attributes+1)
	_, key := varint(encoded, offset)
	body := appendVarint(append([]byte(nil), encoded[attributes:offset]...), delta)
	body = append(body, encoded[key:]...)
	return append(appendVarint(nil, int64(len(body))), body...)
}

// IsOldFormat reports whether b begins with a message of format v0 or v1, which Kafka used before 0.11.
func IsOldFormat(b []byte) bool { return len(b) > posMagic && b[posMagic] < magic2 }

// Filler appends to dst an empty batch that covers the offsets from `base` up to `end`, or as many of them as one
// batch can span. It also returns the batch's header.
func Filler(dst []byte, base, end kafka.Offset) ([]byte, Header) {
	at := len(dst)
	dst, err := AppendEmpty(dst, base, min(end, base.Add(math.MaxInt32)), kafka.NoLeaderEpoch)
	invariant.Check(err == nil, "a filler of the offsets %d to %d", base, end)
	h, _ := parseFields(dst[at:]) // This cannot fail, because the batch was just built.
	return dst, h
}
