package record

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"sync"

	"github.com/golang/snappy"
	"github.com/klauspost/compress/s2"
)

// xerialHeader starts the framing of Java clients: magic, version 1, oldest
// compatible version 1. Blocks follow, each a big-endian length and a snappy
// block. Without the magic the whole payload is one snappy block.
var xerialHeader = []byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1}

const xerialMagicSize = 8

// xerialBlockSize is the stretch of input that one block holds when we write.
const xerialBlockSize = 32 << 10

// snappyKeepMax is the largest block buffer that goes back to the pool.
const snappyKeepMax = 1 << 20

type snappyDecoder struct {
	src   []byte // blocks not yet decoded
	raw   bool   // src is one block without a length
	limit int    // bytes that may still be produced
	buf   []byte // the decoded block
	pos   int    // what of it was read
}

var snappyDecoders = sync.Pool{New: func() any { return new(snappyDecoder) }}

func openSnappy(payload []byte, limit int) (decoder, error) {
	d := snappyDecoders.Get().(*snappyDecoder)
	*d = snappyDecoder{src: payload, raw: true, limit: limit, buf: d.buf[:0]}
	if bytes.HasPrefix(payload, xerialHeader[:xerialMagicSize]) {
		if len(payload) < len(xerialHeader) {
			d.release()
			return nil, fmt.Errorf("snappy: %d bytes of frame header: %w", len(payload), ErrCompression)
		}
		// The two versions are not looked at, as the Java reader does not.
		d.src, d.raw = payload[len(xerialHeader):], false
	}
	return d, nil
}

func (d *snappyDecoder) release() {
	d.src = nil
	if cap(d.buf) > snappyKeepMax {
		d.buf = nil
	}
	snappyDecoders.Put(d)
}

// Read implements io.Reader.
func (d *snappyDecoder) Read(p []byte) (int, error) {
	for d.pos == len(d.buf) {
		block, err := d.next()
		if err != nil {
			return 0, err
		}
		size, err := snappySize(block)
		if err != nil {
			return 0, err
		}
		if d.limit -= size; d.limit < 0 {
			return 0, ErrTooLarge
		}
		if 0 < size && size <= len(p) {
			out, err := decodeSnappy(p, block)
			return len(out), err
		}
		d.pos = 0
		if d.buf, err = decodeSnappy(d.buf[:cap(d.buf)], block); err != nil {
			return 0, err
		}
	}
	n := copy(p, d.buf[d.pos:])
	d.pos += n
	return n, nil
}

// next cuts the next block off src.
func (d *snappyDecoder) next() ([]byte, error) {
	if d.raw {
		if d.src == nil {
			return nil, io.EOF
		}
		block := d.src
		d.src = nil
		return block, nil
	}
	if len(d.src) == 0 {
		return nil, io.EOF
	}
	if len(d.src) < 4 {
		return nil, fmt.Errorf("snappy: %d bytes after the last block: %w", len(d.src), ErrCompression)
	}
	size := binary.BigEndian.Uint32(d.src)
	d.src = d.src[4:]
	if uint64(size) > uint64(len(d.src)) {
		return nil, fmt.Errorf("snappy: block of %d bytes, %d left: %w", size, len(d.src), ErrCompression)
	}
	block := d.src[:size]
	d.src = d.src[size:]
	return block, nil
}

// largestBlock returns the most bytes that the streaming decoder holds for one block of a payload, up to `limit`. It
// is 0 for the codecs other than snappy, whose blocks have a small size limit. The decoder reports malformed blocks.
func largestBlock(codec Codec, payload []byte, limit int) (largest int) {
	if codec != Snappy {
		return 0
	}
	blocks := snappyDecoder{src: payload, raw: true}
	if len(payload) >= len(xerialHeader) && bytes.HasPrefix(payload, xerialHeader[:xerialMagicSize]) {
		blocks = snappyDecoder{src: payload[len(xerialHeader):]}
	}
	for {
		block, err := blocks.next()
		if err != nil {
			return min(largest, limit)
		}
		size, err := snappySize(block)
		if err != nil {
			return min(largest, limit)
		}
		largest = max(largest, size)
	}
}

// decodeSnappy decodes one block into dst, or into a new slice if dst is too short. It does not use package s2, whose
// decoder accepts extensions (a copy at distance 0) that clients cannot read.
func decodeSnappy(dst, block []byte) ([]byte, error) {
	out, err := snappy.Decode(dst, block)
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrCompression, err)
	}
	return out, nil
}

// snappySize returns the decoded size that a block declares. It refuses a size that no block of this length can reach,
// so that a false size allocates no more than a true one could. The densest element is a copy of 64 bytes in 3 bytes.
func snappySize(block []byte) (int, error) {
	declared, n := binary.Uvarint(block)
	if n <= 0 || n > binary.MaxVarintLen32 || declared > 1<<31-1 {
		return 0, fmt.Errorf("snappy: no block size: %w", ErrCompression)
	}
	if 3*declared > 64*uint64(len(block)) {
		return 0, fmt.Errorf("snappy: %d bytes declared in a block of %d: %w", declared, len(block), ErrCompression)
	}
	return int(declared), nil
}

// appendSnappy appends src in xerial frames.
func appendSnappy(dst, src []byte) []byte {
	dst = append(dst, xerialHeader...)
	for len(src) > 0 {
		n := min(len(src), xerialBlockSize)
		at := len(dst)
		dst = append(dst, make([]byte, 4+s2.MaxEncodedLen(n))...)
		block := s2.EncodeSnappy(dst[at+4:], src[:n])
		binary.BigEndian.PutUint32(dst[at:], uint32(len(block)))
		dst = dst[:at+4+len(block)]
		src = src[n:]
	}
	return dst
}
