package logfile

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// walkBufferSize is how much one read of a walk over headers fetches: with the
// default index interval, one read finds a batch.
const walkBufferSize = 8 << 10

var walkBuffers = sync.Pool{New: func() any { return new([walkBufferSize]byte) }}

// Walk goes over the headers of the batches in a file. It reads a little more
// than headers, because small batches lie close together.
type Walk struct {
	From io.ReaderAt
	Name string
	end  int64 // batches end at or below it

	Began    int64 // the first header's position
	Position int64 // of the next header
	buffer   *[walkBufferSize]byte
	at       int64 // what buffer holds begins here
	filled   int
}

// NewWalk begins at position, where a batch begins. The caller closes it.
func NewWalk(from io.ReaderAt, name string, position, end int64) *Walk {
	return &Walk{From: from, Name: name, end: end, Began: position, Position: position, buffer: walkBuffers.Get().(*[walkBufferSize]byte)}
}

// Close gives the buffer back.
func (w *Walk) Close() {
	if w.buffer != nil {
		walkBuffers.Put(w.buffer)
		w.buffer = nil
	}
}

// Next returns the header at the walk's position and moves behind its batch. At
// the end it is io.EOF. A header that is none, or a batch that ends behind the
// end, is a *CorruptionError.
func (w *Walk) Next() (record.Header, error) {
	left := w.end - w.Position
	if left == 0 {
		return record.Header{}, io.EOF
	}
	if left < record.HeaderSize {
		return record.Header{}, w.Corrupt(kafka.NoOffset, fmt.Errorf("%d bytes at the end: %w", left, record.ErrTruncated))
	}
	b, err := w.header()
	if err != nil {
		return record.Header{}, err
	}
	h, err := record.ParseHeader(b)
	if err != nil {
		return record.Header{}, w.Corrupt(kafka.NoOffset, err)
	}
	if int64(h.Size()) > left {
		return record.Header{}, w.Corrupt(h.BaseOffset, fmt.Errorf("a batch of %d bytes in %d: %w", h.Size(), left, record.ErrTruncated))
	}
	w.Position += int64(h.Size())
	return h, nil
}

// Held returns [position, position+n) if the walk has read all of it already, or nil. It is valid until the next call of Next.
func (w *Walk) Held(position int64, n int) []byte {
	if position < w.at || position+int64(n) > w.at+int64(w.filled) {
		return nil
	}
	return w.buffer[position-w.at:][:n]
}

// header returns the bytes of the header at position.
func (w *Walk) header() ([]byte, error) {
	if w.Position < w.at || w.Position+record.HeaderSize > w.at+int64(w.filled) {
		want := min(int64(walkBufferSize), w.end-w.Position)
		n, err := w.From.ReadAt(w.buffer[:want], w.Position)
		if vfs.BadSector(err) && n < record.HeaderSize { // perhaps further on
			n, err = w.From.ReadAt(w.buffer[:record.HeaderSize], w.Position)
		}
		if vfs.BadSector(err) && n < record.HeaderSize {
			return nil, w.Corrupt(kafka.NoOffset, err)
		}
		if n < record.HeaderSize {
			if err == nil || errors.Is(err, io.EOF) {
				return nil, w.Corrupt(kafka.NoOffset, fmt.Errorf("%d bytes where %d must be: %w", n, left(w), record.ErrTruncated))
			}
			return nil, fmt.Errorf("read segment %s at %d: %w", w.Name, w.Position, err)
		}
		w.at, w.filled = w.Position, n
	}
	return w.buffer[w.Position-w.at:][:record.HeaderSize], nil
}

// Resume moves to the first batch behind the position whose checksum is right, however
// far that is. It reads every byte in between: it is for rot.
func (w *Walk) Resume() (found bool, err error) {
	buffer := make([]byte, 64<<10)
	for at := w.Position + 1; at+record.HeaderSize <= w.end; {
		chunk, err := w.stretch(buffer, at)
		if err != nil {
			return false, fmt.Errorf("read segment %s at %d: %w", w.Name, at, err)
		}
		for i := range max(len(chunk)-record.HeaderSize+1, 0) {
			if !record.HasMagic(chunk[i:]) {
				continue
			}
			h, err := record.ParseHeader(chunk[i:][:record.HeaderSize])
			if err != nil || at+int64(i)+int64(h.Size()) > w.end {
				continue
			}
			batch := make([]byte, h.Size())
			err = vfs.ReadFull(w.From, batch, at+int64(i))
			if err != nil && !vfs.BadSector(err) {
				return false, fmt.Errorf("read segment %s at %d: %w", w.Name, at+int64(i), err)
			}
			if err == nil && record.Verify(batch) == nil {
				w.Position = at + int64(i)
				return true, nil
			}
		}
		if len(chunk) < record.HeaderSize { // nothing begins in this block any more
			at += vfs.BlockSize - at%vfs.BlockSize
		} else {
			at += int64(len(chunk)) - record.HeaderSize + 1
		}
	}
	return false, nil
}

// stretch reads what can be read from a position on, nothing where its block is a bad
// sector.
func (w *Walk) stretch(buffer []byte, at int64) ([]byte, error) {
	block := vfs.BlockSize - at%vfs.BlockSize // up to its end; or so far that a header fits that begins in it
	for _, n := range [...]int64{int64(len(buffer)), block + record.HeaderSize - 1, block} {
		chunk := buffer[:min(n, w.end-at)]
		if err := vfs.ReadFull(w.From, chunk, at); !vfs.BadSector(err) {
			return chunk, err
		}
	}
	return nil, nil
}

func left(w *Walk) int64 { return w.end - w.Position }

// Corrupt makes the error for the position that the walk has come to.
func (w *Walk) Corrupt(offset kafka.Offset, cause error) error {
	return &CorruptionError{File: w.Name, Position: w.Position, Walked: w.Position - w.Began, Offset: offset, Cause: cause}
}
