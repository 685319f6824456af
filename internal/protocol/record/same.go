package record

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
)

// SameRecords reports whether two complete batches have the same keys, values and headers in the same order.
// Offsets, timestamps and the codec are ignored, because some clients set new timestamps when they resend a batch,
// and the topic may change all three. Compressed batches are streamed instead of being decompressed into memory.
// Errors are of type *CorruptionError.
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
	limit := 2 * r.maxDecompressed() // The limit is generous, because different timestamps may need a few more bytes.
	one, err := contentDigest(a, ha, limit)
	if err != nil {
		return false, ignoreTooLarge(err)
	}
	other, err := contentDigest(b, hb, limit)
	return err == nil && one == other, ignoreTooLarge(err)
}

// ignoreTooLarge returns nil for ErrTooLarge, and any other error unchanged. A batch that far exceeds the topic's
// size limit cannot equal a batch that the topic has accepted.
func ignoreTooLarge(err error) error {
	if errors.Is(err, ErrTooLarge) {
		return nil
	}
	return err
}

// contentDigest returns a SHA-256 hash of the keys, values and headers in the batch b, whose header is h.
func contentDigest(b []byte, h Header, limit int) (sum [sha256.Size]byte, err error) {
	payload, codec := b[HeaderSize:], h.Attributes.Compression()
	memory := reservation{from: decompressionBudget}
	defer memory.release()
	memory.await(largestBlock(codec, payload, limit))
	if codec == None {
		sum, err = digest(bytes.NewReader(payload), h.Count, limit)
	} else {
		var d decoder
		if d, err = openDecoder(codec, payload, limit); err == nil {
			sum, err = digest(d, h.Count, limit)
			d.release()
		}
	}
	// The zstd window is too large for streaming, so decompress the whole payload, as scanRecords does.
	if errors.Is(err, errWindow) {
		if payload, err = decodeZstdWhole(nil, payload, limit, &memory); err == nil {
			sum, err = digest(bytes.NewReader(payload), h.Count, limit)
		}
	}
	if err != nil {
		err = &CorruptionError{Base: h.BaseOffset, Cause: err}
	}
	return sum, err
}

// digest hashes `count` encoded records. It skips the fields before each record's key: the attributes, the
// timestamp delta and the offset delta.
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
