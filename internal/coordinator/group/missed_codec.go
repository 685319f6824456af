package group

import (
	"encoding/binary"
	"errors"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

const (
	// keyMissed is the record type of a gap history. It is a Holdfast extension, numbered far above Kafka's types.
	// Kafka's tools skip record types that they do not know.
	keyMissed   = 10_000
	missedValue = 0
	gapBytes    = 37
)

var errImpossibleGaps = errors.New("it has no gap, too many, or one that ends before it begins")

func isMissedKey(key []byte) bool { return len(key) >= 2 && binary.BigEndian.Uint16(key) == keyMissed }

func encodeMissedKey(k missedKey) []byte {
	return bin.AppendUUID(bin.AppendString(bin.AppendInt16(nil, keyMissed), k.group, false), k.topic)
}

// encodeHistory returns the record value for a gap history. For a nil history it returns nil, which is a tombstone.
func encodeHistory(h *gapHistory) []byte {
	if h == nil {
		return nil
	}
	dst := bin.AppendInt16(nil, missedValue)
	dst = bin.AppendInt64(dst, h.total)
	dst = bin.AppendCount(dst, len(h.gaps), false)
	for _, x := range h.gaps {
		dst = bin.AppendInt32(dst, int32(x.partition))
		dst = bin.AppendInt64(dst, int64(x.from))
		dst = bin.AppendInt64(dst, int64(x.to))
		dst = bin.AppendInt64(dst, int64(x.at))
		dst = bin.AppendInt8(dst, int8(x.cause))
		dst = bin.AppendInt64(dst, int64(x.skippedTo))
	}
	return dst
}

// decodeHistory decodes the record value of a gap history. `known` is false if the value has a version that this
// code does not support.
func decodeHistory(b []byte) (h *gapHistory, known bool, err error) {
	r := bin.NewReader(b)
	if version := r.Int16(); r.OK() && version != missedValue {
		return nil, false, nil
	}
	h = &gapHistory{total: r.Int64()}
	n := r.Count(false, gapBytes)
	if n == 0 || n > gapsKept {
		r.Fail(errImpossibleGaps)
	}
	for ; n > 0 && r.OK(); n-- {
		x := gap{partition: kafka.PartitionIndex(r.Int32()), from: kafka.Offset(r.Int64()), to: kafka.Offset(r.Int64()),
			at: kafka.Timestamp(r.Int64()), cause: wire.MissedCause(r.Int8()), skippedTo: kafka.Offset(r.Int64())}
		if x.from < 0 || x.to <= x.from {
			r.Fail(errImpossibleGaps)
		}
		h.gaps = append(h.gaps, x)
	}
	if err := r.Done(); err != nil {
		return nil, false, &CorruptionError{What: "value of missed offsets", Cause: err}
	}
	return h, true, nil
}

func (m *Machine) replayMissed(key, value []byte) error {
	r := bin.NewReader(key[2:])
	k := missedKey{group: r.String(false), topic: r.UUID()}
	if err := r.Done(); err != nil {
		return &CorruptionError{What: "key", Cause: err}
	}
	if value == nil {
		m.restoreMissed(k, nil)
		return nil
	}
	h, known, err := decodeHistory(value)
	switch {
	case err != nil:
		return err
	case known:
		m.restoreMissed(k, h)
	default:
		m.skipped++
	}
	return nil
}
