package scan

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"

	"holdfast/internal/ops/decode"
	"holdfast/internal/protocol/record"
)

// Kind says whether an Entry is a record, a transaction marker, or a placeholder for unreadable records.
type Kind uint8

// These are the kinds of Entry. A scan returns Lost, TooLarge and Malformed entries regardless of its filter,
// because they may hide a match.
const (
	Data      Kind = iota
	Marker         // Marker is a transaction marker. Only Scanner.One returns markers.
	Lost           // Lost stands for offsets whose records were lost. Entry.Value holds the reason.
	TooLarge       // TooLarge stands for a batch that decompresses to more than UnpackedMax.
	Malformed      // Malformed stands for a batch whose records cannot be parsed.
)

// UnpackedMax limits the decompressed size of one batch. A few kilobytes of zstd can expand to gigabytes.
const UnpackedMax = 16 << 20

// Entry is one result of a scan: a record, or a placeholder for a batch whose records are not shown.
type Entry struct {
	Kind      Kind
	Partition int32
	Offset    int64
	End       int64 // End is the offset after the entry's last offset.
	Time      int64 // Time is the timestamp in Unix milliseconds, or negative if there is none.
	Outcome   Outcome
	// Held is true if the entry is at or after the last stable offset, so read_committed consumers cannot read it
	// yet.
	Held       bool
	Key, Value Field
	Headers    []Header
	// HeaderCount is the record's number of headers, which may exceed len(Headers).
	HeaderCount int
	Batch       record.Header

	undecoded decode.Record // undecoded holds the fields whose decoding is deferred to the end of the round.
}

// Field is a key, a value or part of a header, possibly clipped to a prefix.
type Field struct {
	Bytes []byte
	Size  int // Size is the full size in bytes, or -1 for null.
	// Decoded is nil if no decoding was attempted, for example because the field has no schema id.
	Decoded *Decoded
}

// IsNull reports whether the field is null, as opposed to empty.
func (f Field) IsNull() bool { return f.Size < 0 }

// IsClipped reports whether Bytes holds only a prefix of the field.
func (f Field) IsClipped() bool { return len(f.Bytes) < f.Size }

// Header is one record header.
type Header struct{ Name, Value Field }

// Clip limits how much of a record an Entry keeps: the bytes of the key, of the value, and of each header name and
// value, and the number of headers.
type Clip struct{ Key, Value, Header, Headers int }

// clipped returns a Field with a copy of up to `most` bytes of b. Copying keeps a match from pinning its whole
// batch in memory.
func clipped(b []byte, most int) Field {
	if b == nil {
		return Field{Size: -1}
	}
	return Field{Bytes: bytes.Clone(b[:min(most, len(b))]), Size: len(b)}
}

// rawRecord is a record whose bytes still point into its batch.
type rawRecord struct {
	record.Record
	encoded []byte
}

// headers iterates over the record's headers without building a list, in which a 2-byte header would take 40 bytes.
// record.Cursor has already validated the lengths.
func (s *rawRecord) headers() iter.Seq2[[]byte, []byte] {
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
		number()  // timestamp delta
		number()  // offset delta
		field()   // key
		field()   // value
		for range number() {
			if !yield(field(), field()) {
				return
			}
		}
	}
}

// batchEntry returns an Entry of the given kind that covers the whole batch.
func (b *batch) batchEntry(kind Kind, partition int32) Entry {
	return Entry{Kind: kind, Partition: partition, Offset: b.base(), End: b.end(), Time: int64(b.MaxTimestamp),
		Outcome: b.outcome, Held: b.pastLSO, Batch: b.Header}
}

func (b *batch) entry(partition int32, s *rawRecord, c Clip) Entry {
	e := b.batchEntry(Data, partition)
	e.Offset, e.End, e.Time = int64(s.Offset), int64(s.Offset)+1, int64(s.Timestamp)
	e.Key, e.Value = clipped(s.Key, c.Key), clipped(s.Value, c.Value)
	for name, value := range s.headers() {
		if e.HeaderCount++; e.HeaderCount <= c.Headers {
			e.Headers = append(e.Headers, Header{clipped(name, c.Header), clipped(value, c.Header)})
		}
	}
	return e
}

// unpacker decompresses batches and iterates over their records, reusing one buffer.
type unpacker struct {
	plain []byte
	// work counts the uncompressed bytes processed so far.
	work int
}

// each calls `take` for every record of a batch until `take` returns false. The records' bytes are valid until the
// next call of each. It returns Data on success, and TooLarge or Malformed if the batch cannot be read.
func (u *unpacker) each(b *batch, take func(*rawRecord) bool) Kind {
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
		// Clear the codec, or record.Cursor would decompress the data again, without a size limit.
		h.Attributes -= record.Attributes(codec)
		u.plain, whole = plain, plain
	}
	u.work += len(whole)
	var c record.Cursor
	var s rawRecord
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
