package scan

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

// Span is the offset range [From, To) of a partition.
type Span struct {
	Partition int32
	From, To  int64
}

// unknown is the value of both ends of a Span whose partition leader did not respond.
const unknown = -1

func (s Span) isUnknown() bool { return s.From == unknown }
func (s Span) isEmpty() bool   { return s.From >= s.To }

// Cursor lists the offset ranges that a scan still has to read, in ascending partition order.
type Cursor []Span

// Offsets returns the number of offsets in the cursor. There may be fewer records, because of transaction markers
// and compaction.
func (c Cursor) Offsets() (n int64) {
	for _, s := range c {
		n += min(s.To-s.From, math.MaxInt64-n)
	}
	return n
}

// Partitions returns the partitions that are known to have offsets left.
func (c Cursor) Partitions() (list []int32) {
	for _, s := range c {
		if !s.isEmpty() {
			list = append(list, s.Partition)
		}
	}
	return list
}

// IsWhole reports whether the cursor has known offsets for all its partitions. If not, only a new scan can be
// complete.
func (c Cursor) IsWhole() bool { return !slices.ContainsFunc(c, Span.isUnknown) }

// String encodes the cursor as URL-safe text.
func (c Cursor) String() string {
	var b []byte
	for _, s := range c {
		b = binary.AppendUvarint(b, uint64(s.Partition))
		b = binary.AppendUvarint(b, uint64(s.From-unknown))
		b = binary.AppendUvarint(b, uint64(s.To-s.From))
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// ErrCursor is returned for text that is not a cursor encoded by Cursor.String.
var ErrCursor = errors.New("the place at which the search should go on cannot be read; search again")

// offsetMax is the largest offset accepted in a cursor, so that sums of offsets cannot overflow.
const offsetMax = 1 << 61

// ParseCursor decodes a cursor that Cursor.String encoded.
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

// Skip removes an entry's offsets from the cursor, together with the offsets that a scan in that direction has passed
// before it reached the entry.
func (c Cursor) Skip(e Entry, backward bool) {
	for i := range c {
		switch s := &c[i]; {
		case s.Partition != e.Partition:
		case backward:
			s.To = e.Offset
		default:
			s.From = e.End
		}
	}
}
