package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"

	"holdfast/internal/protocol/kafka"
)

// A gap stands where records were given up that no replica has any more: a control batch
// with one record of a kind that nobody knows. Every client steps over it, as over the
// markers of transactions, and the offsets around it stay what they are.

// GapMin is the size of the smallest gap, in bytes.
const GapMin = HeaderSize + gapOverhead + 2

const (
	gapKind     = 0x4746 // of no version and no type of Kafka's control records
	gapOverhead = 9      // of the record, but for the lengths of itself and of its value
)

var (
	// ErrGapSize: there is no gap of that size.
	ErrGapSize = errors.New("too small for a gap")
	// ErrGapOffsets: a batch holds no offset, or not so many.
	ErrGapOffsets = errors.New("more or fewer offsets than a batch can have")
)

// Gap takes the offsets [Base, End) with a batch of exactly Size bytes.
type Gap struct {
	Base, End kafka.Offset
	Epoch     kafka.LeaderEpoch
	Reason    string // as much of it is kept as fits
	Size      int
}

// AppendGap appends the batch.
func AppendGap(dst []byte, g Gap) ([]byte, error) {
	lead, inner, ok := gapWidths(g.Size)
	if !ok {
		return dst, ErrGapSize
	}
	if n := g.End - g.Base; n <= 0 || n > math.MaxInt32 {
		return dst, ErrGapOffsets
	}
	at := len(dst)
	body := g.Size - HeaderSize - lead
	value := body - gapOverhead - inner
	dst = append(dst, make([]byte, HeaderSize)...)
	dst = appendWide(dst, body, lead)
	dst = append(dst, 0, 0, 0) // attributes, time and offset, relative
	dst = append(dst, 4*2)     // the key's length
	dst = append(dst, gapKind>>8, gapKind&0xff, gapKind>>8, gapKind&0xff)
	dst = appendWide(dst, value, inner)
	text := make([]byte, value)
	copy(text, g.Reason)
	dst = append(append(dst, text...), 0) // no headers
	seal(dst[at:], Header{BaseOffset: g.Base, LeaderEpoch: g.Epoch, Attributes: attrControl, LastOffsetDelta: int32(g.End - g.Base - 1),
		BaseTimestamp: kafka.NoTimestamp, MaxTimestamp: kafka.NoTimestamp, ProducerID: kafka.NoProducerID, ProducerEpoch: kafka.NoProducerEpoch, BaseSequence: kafka.NoSequence, Count: 1})
	return dst, nil
}

// IsGap reports whether a batch stands for records that were given up: it has fewer records
// than offsets.
func (h Header) IsGap() bool {
	return h.Attributes == attrControl && h.Count == 1 && h.ProducerID == kafka.NoProducerID
}

// GapReason is as much of the reason as the gap has room for.
func GapReason(gap []byte) (reason string) {
	_ = Iterate(gap, 0, func(r Record) error { // there is one
		reason = string(bytes.TrimRight(r.Value, "\x00"))
		return nil
	})
	return reason
}

// gapWidths is how many bytes the lengths of the record and of its value take in a gap of
// a size. Some sizes need a length with a byte more than it has to have.
func gapWidths(size int) (lead, inner int, ok bool) {
	for lead := 1; lead <= binary.MaxVarintLen32; lead++ {
		for inner := 1; inner <= lead; inner++ {
			body := size - HeaderSize - lead
			value := body - gapOverhead - inner
			if value >= 0 && uint64(body) < 1<<(7*lead-1) && uint64(value) < 1<<(7*inner-1) {
				return lead, inner, true
			}
		}
	}
	return 0, 0, false
}

// appendWide appends a number that is not negative as a varint of so many bytes.
func appendWide(dst []byte, v, width int) []byte {
	u := uint64(v) << 1
	for ; width > 1; width-- {
		dst = append(dst, byte(u)|0x80)
		u >>= 7
	}
	return append(dst, byte(u))
}
