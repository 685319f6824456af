package logfile

import (
	"errors"
	"fmt"
	"io"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// ScanChunk is how much a scan reads at once, in bytes.
const ScanChunk = 1 << 20

// Scan reads whole batches, one after the other, and verifies them. It does not
// trust anything: what it passes on has a right checksum and continues what was
// before it.
type Scan struct {
	From io.ReaderAt
	Name string
	Size int64

	Position int64
	Next     kafka.Offset      // the offset that the next batch must begin at
	Epoch    kafka.LeaderEpoch // that it must not be below

	buffer []byte
	at     int64
	Filled int
}

// Batch returns the next batch; its bytes are valid until the next call. io.EOF
// is the end. A *CorruptionError says what is wrong at position, which stays;
// any other error is one of reading.
func (s *Scan) Batch() (record.Header, []byte, error) {
	if s.Position == s.Size {
		return record.Header{}, nil, io.EOF
	}
	head, err := s.bytes(record.HeaderSize)
	if err != nil {
		return record.Header{}, nil, err
	}
	h, err := record.ParseHeader(head)
	if err != nil {
		return record.Header{}, nil, s.wrong(err)
	}
	b, err := s.bytes(h.Size())
	if err != nil {
		return record.Header{}, nil, err
	}
	switch {
	case h.BaseOffset != s.Next:
		err = fmt.Errorf("offset %d: %w", h.BaseOffset, ErrOrder)
	case h.LeaderEpoch < s.Epoch:
		err = fmt.Errorf("leader epoch %d after %d: %w", h.LeaderEpoch, s.Epoch, ErrOrder)
	default:
		err = record.Verify(b)
	}
	if err != nil {
		return record.Header{}, nil, s.wrong(err)
	}
	s.Position += int64(len(b))
	s.Next, s.Epoch = h.End(), h.LeaderEpoch
	return h, b, nil
}

// bytes returns n bytes at position.
func (s *Scan) bytes(n int) ([]byte, error) {
	if int64(n) > s.Size-s.Position {
		return nil, s.wrong(fmt.Errorf("%d bytes where %d must be: %w", s.Size-s.Position, n, record.ErrTruncated))
	}
	if skip := s.Position - s.at; skip >= 0 && skip+int64(n) <= int64(s.Filled) {
		return s.buffer[skip:][:n], nil
	}
	want := int(min(int64(max(n, ScanChunk)), s.Size-s.Position))
	if cap(s.buffer) < want {
		s.buffer = make([]byte, want)
	}
	s.buffer = s.buffer[:want]
	got, err := s.From.ReadAt(s.buffer, s.Position)
	s.at, s.Filled = s.Position, got
	if got < n {
		if err == nil || errors.Is(err, io.EOF) {
			return nil, s.wrong(record.ErrTruncated)
		}
		return nil, fmt.Errorf("read segment %s at %d: %w", s.Name, s.Position, err)
	}
	return s.buffer[:n], nil
}

func (s *Scan) wrong(cause error) error {
	return &CorruptionError{File: s.Name, Position: s.Position, Offset: s.Next, Cause: cause}
}
