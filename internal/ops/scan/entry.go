package scan

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"

	"holdfast/internal/ops/decode"
	"holdfast/internal/protocol/record"
)

// Kind is what an entry stands for.
type Kind uint8

// The kinds. A scan returns the last three whatever its filter, since a match may have been among them.
const (
	Data      Kind = iota
	Marker         // ends a transaction; only One returns it
	GivenUp        // offsets whose records were lost; Value is the reason
	TooLarge       // a batch that unpacks to more than UnpackedMax
	Malformed      // a batch whose records cannot be decoded
)

// UnpackedMax is the most that is unpacked of one batch. A few kilobytes of zstd can hold gigabytes.
const UnpackedMax = 16 << 20

// Entry is a record, or what stands in the place of some.
type Entry struct {
	Kind      Kind
	Partition int32
	Offset    int64
	End       int64 // behind its last offset
	Time      int64 // milliseconds since 1970; below 0: it has none
	Outcome   Outcome
	// Held says that it lies behind the last stable offset, where readers of committed records wait.
	Held       bool
	Key, Value Field
	Headers    []Header
	// HeaderCount is how many it has, which may be more than Headers.
	HeaderCount int
	Batch       record.Header

	undecoded decode.Record // what is left to the end of the round
}

// Field is the beginning of a key or a value.
type Field struct {
	Bytes []byte
	Size  int // of the whole; -1: null
	// Decoded is nil for what has no schema id.
	Decoded *Decoded
}

// IsNull tells a null from an empty one.
func (f Field) IsNull() bool { return f.Size < 0 }

// IsClipped reports whether Bytes is not all of it.
func (f Field) IsClipped() bool { return len(f.Bytes) < f.Size }

// Header is one that the application gave to a record.
type Header struct{ Name, Value Field }

// Clip is how much of a record is kept: bytes of the key, of the value and of each half of a header, and how many headers.
type Clip struct{ Key, Value, Header, Headers int }

// clipped copies, so that a match does not keep its batch in memory.
func clipped(b []byte, most int) Field {
	if b == nil {
		return Field{Size: -1}
	}
	return Field{Bytes: bytes.Clone(b[:min(most, len(b))]), Size: len(b)}
}

// stored is a record within its batch.
type stored struct {
	record.Record
	encoded []byte
}

// headers decodes them one by one: in a list, a header of 2 bytes would take 40. The cursor has checked the lengths.
func (s *stored) headers() iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		b := s.encoded
		number := func() int64 {
			n, size := binary.Varint(b)
			b = b[size:]
			return n
		}
		field := func() (f []byte) {
			if n := number(); n >= 0 {
				f, b = b[:n], b[n:]
			}
			return f
		}
		number()  // length
		b = b[1:] // attributes
		number()  // time
		number()  // offset
		field()   // key
		field()   // value
		for range number() {
			if !yield(field(), field()) {
				return
			}
		}
	}
}

// whole is the entry for a batch whose records are not shown.
func (b *batch) whole(kind Kind, partition int32) Entry {
	return Entry{Kind: kind, Partition: partition, Offset: b.base(), End: b.end(), Time: int64(b.MaxTimestamp),
		Outcome: b.outcome, Held: b.held, Batch: b.Header}
}

func (b *batch) entry(partition int32, s *stored, c Clip) Entry {
	e := b.whole(Data, partition)
	e.Offset, e.End, e.Time = int64(s.Offset), int64(s.Offset)+1, int64(s.Timestamp)
	e.Key, e.Value = clipped(s.Key, c.Key), clipped(s.Value, c.Value)
	for name, value := range s.headers() {
		if e.HeaderCount++; e.HeaderCount <= c.Headers {
			e.Headers = append(e.Headers, Header{clipped(name, c.Header), clipped(value, c.Header)})
		}
	}
	return e
}

// unpacker reads the records of batches, one batch after the other, in the same memory.
type unpacker struct {
	plain []byte
	// work is how many bytes it has gone over.
	work int
}

// each calls take with every record of a batch, until that returns false. The records are valid until the next call.
// The result is Data, or why the records cannot be read.
func (u *unpacker) each(b *batch, take func(*stored) bool) Kind {
	h, whole := b.Header, b.bytes
	if codec := h.Attributes.Compression(); codec != record.None {
		plain, err := record.Decompress(append(u.plain[:0], whole[:record.HeaderSize]...), codec, whole[record.HeaderSize:], UnpackedMax)
		if err != nil {
			u.work += UnpackedMax
			if errors.Is(err, record.ErrTooLarge) {
				return TooLarge
			}
			return Malformed
		}
		h.Attributes -= record.Attributes(codec) // the cursor would unpack without a bound
		u.plain, whole = plain, plain
	}
	u.work += len(whole)
	var c record.Cursor
	var s stored
	for c.Open(whole, &h); c.Next(&s.Record); {
		if s.encoded = c.Bytes(); !take(&s) {
			break
		}
	}
	if c.Err() != nil {
		return Malformed
	}
	return Data
}
