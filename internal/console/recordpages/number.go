package recordpages

import (
	"encoding/binary"
	"math"
	"strconv"
	"time"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/scan"
)

// number is a key, value or header as Kafka's number deserializers read it. It is only a guess, because a record does not
// state its types.
type number struct {
	Type  string // Type is "int" or "long".
	Value int64
}

// numberOf returns nil unless the field has 4 or 8 bytes.
func numberOf(f scan.Field) *number {
	switch {
	case f.IsClipped():
	case f.Size == 4:
		return &number{"int", int64(int32(binary.BigEndian.Uint32(f.Bytes)))}
	case f.Size == 8:
		return &number{"long", int64(binary.BigEndian.Uint64(f.Bytes))}
	}
	return nil
}

// numberIn is like numberOf, but also returns nil for text, and for a field that was decoded.
func numberIn(f scan.Field) *number {
	if _, isText := textOf(f); isText || isDecoded(f) {
		return nil
	}
	return numberOf(f)
}

// Time reads a long as milliseconds since 1970. It returns nil unless that is a time in this century.
func (n number) Time() *time.Time {
	if at := time.UnixMilli(n.Value).UTC(); at.Year() >= 2000 && at.Year() < 2100 {
		return &at
	}
	return nil
}

// Double reads the bytes of a long as a double. It returns "" unless the result has an ordinary magnitude.
func (n number) Double() string {
	if x := math.Float64frombits(uint64(n.Value)); math.Abs(x) >= 1e-9 && math.Abs(x) <= 1e15 {
		return strconv.FormatFloat(x, 'f', -1, 64)
	}
	return ""
}

// isSmallNumber reports whether a field is probably a number whose leading zeros only look like a schema id. No schema has
// the id 0.
func isSmallNumber(f scan.Field) bool {
	d := f.Decoded
	return d != nil && d.ID == (schemalookup.ID{}) && (d.Cause == decode.UnknownID || d.Cause == decode.NoRegistry) && numberIn(f) != nil
}
