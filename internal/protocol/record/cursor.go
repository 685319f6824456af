package record

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// Cursor iterates over the records of a stored batch without allocating per record, and can be reused for further
// batches. The zero value is ready for Open.
type Cursor struct {
	h          *Header
	payload    []byte
	from, next int // from and next are the positions in payload of the record last read and of the next record.
	read       int32
	err        error
	buffer     []byte // buffer holds decompressed records, and is reused.
}

// Open positions the cursor before the first record of a complete batch with the header h. It does not check the
// CRC. Err reports any error.
func (c *Cursor) Open(batch []byte, h *Header) {
	*c = Cursor{h: h, payload: batch[HeaderSize:], buffer: c.buffer}
	if codec := h.Attributes.Compression(); codec != None && h.Count > 0 {
		// Only the format's maximum size applies here. The batch was checked against the configured limit when it
		// was produced, and that setting may have changed since.
		plain, err := Decompress(c.buffer[:0], codec, c.payload, LengthMax-HeaderSize)
		if err != nil {
			c.err = &CorruptionError{Base: h.BaseOffset, Cause: err}
			return
		}
		c.payload, c.buffer = plain, plain
	}
}

// Next reads the next record, without its headers, into x. The key and value are valid until the next call of Open.
// Next returns false at the end of the batch and after an error.
func (c *Cursor) Next(x *Record) bool {
	if c.err != nil {
		return false
	}
	if c.read == c.h.Count {
		if c.read > 0 && c.next != len(c.payload) {
			c.err = corrupt(c.h.BaseOffset, ErrRecords, "%d bytes after the last record", len(c.payload)-c.next)
		}
		return false
	}
	headers, end := readFields(c.payload, c.next, c.h, x)
	if end >= 0 {
		n, p := varint(c.payload[:end], headers)
		if skipHeaders(c.payload[:end], p, n) == end {
			c.from, c.next = c.next, end
			c.read++
			return true
		}
	}
	c.err = &CorruptionError{Base: c.h.BaseOffset, Cause: fmt.Errorf("record %d: %w", c.read, ErrRecords)}
	return false
}

// Bytes returns the encoded bytes of the record that Next has just read.
func (c *Cursor) Bytes() []byte { return c.payload[c.from:c.next] }

// Err returns the *CorruptionError that stopped the iteration, or nil.
func (c *Cursor) Err() error { return c.err }

// SubsetBuilder builds a batch from a subset of another batch's records. The records keep their encoded bytes, and
// the new batch keeps the original's offsets, producer fields and codec. The zero value is an empty builder.
type SubsetBuilder struct {
	records []byte
	count   int32
	latest  kafka.Timestamp
}

// Reset removes all records from the builder.
func (t *SubsetBuilder) Reset() { t.records, t.count = t.records[:0], 0 }

// Keep adds a record to the new batch. `encoded` is the result of Cursor.Bytes, and `at` is the record's timestamp.
func (t *SubsetBuilder) Keep(encoded []byte, at kafka.Timestamp) {
	if t.count == 0 || at > t.latest {
		t.latest = at
	}
	t.records = append(t.records, encoded...)
	t.count++
}

// Count returns the number of records added with Keep.
func (t *SubsetBuilder) Count() int32 { return t.count }

// Build appends the new batch to dst. h is the header of the batch that the records came from.
func (t *SubsetBuilder) Build(dst []byte, h Header) ([]byte, error) {
	if t.count == 0 {
		return AppendEmptied(dst, h), nil
	}
	at := len(dst)
	out, err := Compress(append(dst, make([]byte, HeaderSize)...), Compression{Codec: h.Attributes.Compression()}, t.records)
	if err == nil && len(out)-at-OverheadSize > LengthMax {
		err = corrupt(h.BaseOffset, ErrLength, "%d bytes when it is compressed again", len(out)-at)
	}
	if err != nil {
		return dst, err
	}
	h.Count, h.MaxTimestamp = t.count, t.latest
	seal(out[at:], h)
	return out, nil
}
