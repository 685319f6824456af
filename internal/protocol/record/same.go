package record

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
)

// SameRecords reports whether two whole batches hold the same records in the same order:
// keys, values and headers. Offsets, times and the codec do not count, because some clients set
// the time anew when they send a batch again, and topics may change all three. Compressed
// batches are not held in memory as a whole. Errors are *CorruptionError.
func SameRecords(a, b []byte, r Rules) (bool, error) {
	ha, err := ParseHeader(a)
	if err != nil {
		return false, err
	}
	hb, err := ParseHeader(b)
	if err != nil {
		return false, err
	}
	if ha.Count != hb.Count {
		return false, nil
	}
	if ha.Attributes.Compression() == hb.Attributes.Compression() && bytes.Equal(a[HeaderSize:], b[HeaderSize:]) {
		return true, nil
	}
	limit := 2 * r.maxDecompressed() // other times may need a few bytes more
	one, err := contents(a, ha, limit)
	if err != nil {
		return false, ignoreTooLarge(err)
	}
	other, err := contents(b, hb, limit)
	return err == nil && one == other, ignoreTooLarge(err)
}

// ignoreTooLarge: a batch that is much larger than what the topic takes is not the same as
// one that it took.
func ignoreTooLarge(err error) error {
	if errors.Is(err, ErrTooLarge) {
		return nil
	}
	return err
}

// contents is a digest of what the application put into the batch b with header h.
func contents(b []byte, h Header, limit int) (sum [sha256.Size]byte, err error) {
	payload, codec := b[HeaderSize:], h.Attributes.Compression()
	if codec == None {
		sum, err = digest(bytes.NewReader(payload), h.Count, limit)
	} else {
		var d decoder
		if d, err = openDecoder(codec, payload, limit); err == nil {
			sum, err = digest(d, h.Count, limit)
			d.release()
		}
	}
	if errors.Is(err, errWindow) { // as in scanRecords
		if payload, err = decodeZstdWhole(nil, payload, limit); err == nil {
			sum, err = digest(bytes.NewReader(payload), h.Count, limit)
		}
	}
	if err != nil {
		err = &CorruptionError{Base: h.BaseOffset, Cause: err}
	}
	return sum, err
}

// digest reads count records, and leaves out of each what stands before its key: attributes,
// time and offset.
func digest(records io.Reader, count int32, limit int) (sum [sha256.Size]byte, err error) {
	w := window{r: records, buf: windows.Get().(*[windowSize]byte), left: limit}
	defer windows.Put(w.buf)
	all := sha256.New()
	for i := range count {
		size, p := varint(w.ensure(binary.MaxVarintLen32), 0)
		if p < 0 {
			return sum, w.fault(i, "length")
		}
		w.pos += p
		f := fields{w: &w, left: int(size)}
		f.skip(1)
		f.number()
		f.number()
		var length [4]byte
		binary.BigEndian.PutUint32(length[:], uint32(f.left))
		all.Write(length[:])
		for !f.bad && f.left > 0 {
			part := w.ensure(1)
			part = part[:min(len(part), f.left)]
			all.Write(part)
			f.bad = len(part) == 0
			w.pos, f.left = w.pos+len(part), f.left-len(part)
		}
		if f.bad {
			return sum, w.fault(i, "fields")
		}
	}
	all.Sum(sum[:0])
	return sum, nil
}
