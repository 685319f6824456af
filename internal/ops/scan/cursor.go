package scan

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

// Span is the offsets [From, To) of a partition.
type Span struct {
	Partition int32
	From, To  int64
}

// unknown is both ends of a span whose leader has not answered.
const unknown = -1

func (s Span) isUnknown() bool { return s.From == unknown }
func (s Span) isEmpty() bool   { return s.From >= s.To }

// Cursor is what a scan has left, by ascending partition.
type Cursor []Span

// Offsets is how many it spans. Markers and compaction make the records fewer.
func (c Cursor) Offsets() (n int64) {
	for _, s := range c {
		n += min(s.To-s.From, math.MaxInt64-n)
	}
	return n
}

// IsWhole reports whether it knows the offsets of all its partitions. Otherwise only a new scan can be complete.
func (c Cursor) IsWhole() bool { return !slices.ContainsFunc(c, Span.isUnknown) }

// String is the cursor in letters that need no escape in an address.
func (c Cursor) String() string {
	var b []byte
	for _, s := range c {
		b = binary.AppendUvarint(b, uint64(s.Partition))
		b = binary.AppendUvarint(b, uint64(s.From-unknown))
		b = binary.AppendUvarint(b, uint64(s.To-s.From))
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// ErrCursor is the answer to a text that String has not written.
var ErrCursor = errors.New("the place at which the search should go on cannot be read; search again")

// offsetMax keeps sums of offsets from overflowing.
const offsetMax = 1 << 61

// ParseCursor reads what String has written.
func ParseCursor(text string) (c Cursor, err error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return nil, ErrCursor
	}
	for len(b) > 0 {
		var fields [3]int64
		for i := range fields {
			n, size := binary.Uvarint(b)
			if size <= 0 || n > offsetMax {
				return nil, ErrCursor
			}
			fields[i], b = int64(n), b[size:]
		}
		s := Span{Partition: int32(fields[0]), From: fields[1] + unknown, To: fields[1] + unknown + fields[2]}
		ascends := len(c) == 0 || c[len(c)-1].Partition < s.Partition
		if fields[0] > math.MaxInt32 || !ascends || s.isUnknown() && !s.isEmpty() {
			return nil, ErrCursor
		}
		c = append(c, s)
	}
	return c, nil
}
