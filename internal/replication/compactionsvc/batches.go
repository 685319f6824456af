package compactionsvc

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

// logReader reads the raw bytes of a log's batches in the offset range [from, to).
type logReader struct {
	l        *log.Log
	from, to kafka.Offset
}

// Read implements io.Reader and returns only whole batches. If p is too small for the next batch, it returns a
// *shortBufferError.
func (r *logReader) Read(p []byte) (int, error) {
	if r.from >= r.to {
		return 0, io.EOF
	}
	rng, err := r.l.Read(r.from, r.to, len(p), true)
	if err != nil {
		return 0, err
	}
	if rng.Source == nil {
		return 0, fmt.Errorf("no batch holds offset %d any more: %w", r.from, log.ErrChanged)
	}
	defer rng.Source.Release()
	if rng.Length > int64(len(p)) {
		return 0, &shortBufferError{int(rng.Length)}
	}
	if n, err := rng.Source.ReadAt(p[:rng.Length], rng.Position); n < int(rng.Length) {
		return 0, errors.Join(&corruptBatchError{r.from, rng.End}, err)
	}
	r.from = rng.End
	return int(rng.Length), nil
}

// shortBufferError reports the buffer size that the next batch needs.
type shortBufferError struct{ bytes int }

func (e *shortBufferError) Error() string { return fmt.Sprintf("a batch of %d bytes", e.bytes) }

// corruptBatchError reports that a batch in the offset range [from, to) is unreadable or invalid.
type corruptBatchError struct{ from, to kafka.Offset }

func (e *corruptBatchError) Error() string {
	return fmt.Sprintf("the batch at offset %d is damaged", e.from)
}

// batchReader implements compaction.Batches. It verifies each batch's checksum, and that the batches cover the
// offsets up to `end` without a gap.
type batchReader struct {
	source    io.Reader
	next, end kafka.Offset
	begun     bool // begun is false until the first batch is read, which may start before `next`.
	throttle  func(bytes int) error
	buffer    []byte
	rest      []byte // rest is the part of `buffer` that has been read but not yet returned.
	header    record.Header
}

// open resets the reader to a new source that holds the offsets [from, to).
func (b *batchReader) open(source io.Reader, from, to kafka.Offset) *batchReader {
	b.source, b.next, b.end, b.begun, b.rest = source, from, to, false, nil
	return b
}

// Next implements compaction.Batches.
func (b *batchReader) Next() (batch []byte, h *record.Header, err error) {
	if b.next >= b.end {
		return nil, nil, nil
	}
	if err := b.fill(record.HeaderSize); err != nil {
		return nil, nil, err
	}
	h = &b.header
	if *h, err = record.ParseHeader(b.rest); err != nil {
		return nil, nil, b.corrupt(err)
	}
	if h.BaseOffset > b.next || b.begun && h.BaseOffset < b.next || h.End() <= b.next || h.End() > b.end {
		return nil, nil, b.corrupt(fmt.Errorf("it holds [%d, %d)", h.BaseOffset, h.End()))
	}
	if err := b.fill(h.Size()); err != nil {
		return nil, nil, err
	}
	batch, b.rest = b.rest[:h.Size()], b.rest[h.Size():]
	if record.Checksum(batch) != h.CRC {
		return nil, nil, b.corrupt(record.ErrChecksum)
	}
	b.next, b.begun = h.End(), true
	return batch, h, nil
}

func (b *batchReader) corrupt(cause error) error {
	return fmt.Errorf("%w: %w", &corruptBatchError{b.next, b.end}, cause)
}

// fill reads until b.rest holds at least n bytes. The buffer grows with the bytes actually read, so a corrupt
// length in a header cannot cause a huge allocation.
func (b *batchReader) fill(n int) error {
	for room := 1; len(b.rest) < n; {
		held := copy(b.buffer, b.rest)
		b.buffer = slices.Grow(b.buffer[:held], room)
		b.buffer = b.buffer[:cap(b.buffer)]
		got, err := b.source.Read(b.buffer[held:])
		b.rest = b.buffer[:held+got]
		switch more, large := errors.AsType[*shortBufferError](err); {
		case large:
			room = more.bytes
		case errors.Is(err, io.EOF) && got == 0:
			return b.corrupt(record.ErrTruncated)
		case err != nil && !errors.Is(err, io.EOF):
			return err
		}
		if err := b.throttle(got); err != nil {
			return err
		}
	}
	return nil
}

// each calls fn for every remaining batch and stops at the first error.
func (b *batchReader) each(fn func(batch []byte, h *record.Header) error) error {
	for {
		batch, h, err := b.Next()
		if err == nil && batch != nil {
			err = fn(batch, h)
		}
		if err != nil || batch == nil {
			return err
		}
	}
}
