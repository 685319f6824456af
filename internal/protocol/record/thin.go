package record

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// Cursor goes over the records of stored batches, one batch after the other, and allocates
// nothing for a record. The zero value is ready for Open.
type Cursor struct {
	h          *Header
	payload    []byte
	from, next int // where the last record begins in payload, and the next one
	read       int32
	err        error
	buffer     []byte // of decompressed records
}

// Open moves the cursor before the first record of a whole batch with header h. It does not check
// the CRC. Errors come from Err.
func (c *Cursor) Open(batch []byte, h *Header) {
	*c = Cursor{h: h, payload: batch[HeaderSize:], buffer: c.buffer}
	if codec := h.Attributes.Compression(); codec != None && h.Count > 0 {
		// Its size was limited when it was accepted, by a setting that may have changed since.
		plain, err := Decompress(c.buffer[:0], codec, c.payload, LengthMax-HeaderSize)
		if err != nil {
			c.err = &CorruptionError{Base: h.BaseOffset, Cause: err}
			return
		}
		c.payload, c.buffer = plain, plain
	}
}

// Next reads a record into x, without its headers. Key and value are valid until the next Open.
// It is false at the end, and after an error.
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

// Bytes is the record that Next has read, as it is encoded.
func (c *Cursor) Bytes() []byte { return c.payload[c.from:c.next] }

// Err is what ended the batch early: a *CorruptionError, or nil.
func (c *Cursor) Err() error { return c.err }

// Thinner makes a batch of some records of another one. They keep their bytes, and the batch keeps
// its offsets, producer and codec. The zero value is empty.
type Thinner struct {
	records []byte
	count   int32
	latest  kafka.Timestamp
}

// Reset empties it.
func (t *Thinner) Reset() { t.records, t.count = t.records[:0], 0 }

// Keep adds a record: what Cursor.Bytes returned, and its time.
func (t *Thinner) Keep(encoded []byte, at kafka.Timestamp) {
	if t.count == 0 || at > t.latest {
		t.latest = at
	}
	t.records = append(t.records, encoded...)
	t.count++
}

// Count is how many records were kept.
func (t *Thinner) Count() int32 { return t.count }

// Build appends the batch to dst. h is the header of the batch that the records come from.
func (t *Thinner) Build(dst []byte, h Header) ([]byte, error) {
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
