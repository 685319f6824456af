package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/klauspost/compress/zstd"

	"holdfast/internal/protocol/kafka"
)

// FirstFrom finds the first record of a stored batch that has at least the offset `from` and the timestamp ts. It
// returns the record without key, value and headers. `read` fills a buffer of `size` bytes with the batch, and its
// error is returned as it is. FirstFrom verifies the CRC, and streams the records without a limit on their size. Its
// own errors are *CorruptionError.
func FirstFrom(size int, read func([]byte) error, from kafka.Offset, ts kafka.Timestamp) (r Record, found bool, err error) {
	stored := reservation{from: searchBudget}
	defer stored.release()
	stored.await(size)
	b := make([]byte, size)
	if err := read(b); err != nil {
		return Record{}, false, err
	}
	if err := Verify(b); err != nil {
		return Record{}, false, err
	}
	h, err := ParseHeader(b)
	if err != nil {
		return Record{}, false, err
	}
	s := search{h: h, from: from, ts: ts}
	if err := s.inPayload(b[HeaderSize:]); err != nil {
		return Record{}, false, &CorruptionError{Base: h.BaseOffset, Cause: err}
	}
	return s.record, s.found, nil
}

// search is the state of one FirstFrom.
type search struct {
	h    Header
	from kafka.Offset
	ts   kafka.Timestamp

	record Record
	found  bool
}

func (s *search) inPayload(payload []byte) error {
	codec := s.h.Attributes.Compression()
	if codec == None {
		return s.inRecords(bytes.NewReader(payload))
	}
	memory := reservation{from: decompressionBudget}
	defer memory.release()
	memory.await(largestBlock(codec, payload, math.MaxInt))
	d, err := openDecoder(codec, payload, math.MaxInt)
	if err == nil {
		err = s.inRecords(d)
		d.release()
	}
	if !errors.Is(err, errWindow) {
		return err
	}
	memory.await(zstdWindowLimit)
	wide, err := zstd.NewReader(bytes.NewReader(payload), zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(zstdWindowLimit), zstd.WithDecodeBuffersBelow(0))
	if err != nil {
		return decodeFault(err)
	}
	defer wide.Close()
	return s.inRecords(wide)
}

func (s *search) inRecords(records io.Reader) error {
	w := window{r: records, buf: windows.Get().(*[windowSize]byte), left: math.MaxInt}
	defer windows.Put(w.buf)
	for i := range s.h.Count {
		size, p := varint(w.ensure(binary.MaxVarintLen32), 0)
		if p < 0 {
			return w.fault(i, "length")
		}
		w.pos += p
		f := fields{w: &w, left: int(size)}
		f.skip(1) // attributes
		r := Record{Timestamp: s.h.BaseTimestamp + kafka.Timestamp(f.number())}
		delta := f.size()
		f.skip(int32(f.left))
		if f.bad || delta < 0 || delta > s.h.LastOffsetDelta {
			return w.fault(i, "fields")
		}
		r.Offset = s.h.BaseOffset.Add(int64(delta))
		if s.h.Attributes.LogAppendTime() {
			r.Timestamp = s.h.MaxTimestamp
		}
		if r.Offset >= s.from && r.Timestamp >= s.ts {
			s.record, s.found = r, true
			return nil
		}
	}
	if len(w.ensure(1)) > 0 {
		return fmt.Errorf("bytes after the last of %d records: %w", s.h.Count, ErrRecords)
	}
	if w.err != io.EOF {
		return decodeFault(w.err)
	}
	return nil
}
