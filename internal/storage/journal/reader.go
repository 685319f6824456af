package journal

import (
	"fmt"

	"holdfast/internal/platform/vfs"
)

// readAhead is the minimum size of a read from the ring.
const readAhead = 1 << 20

// ringReader reads the ring through one buffer, so that small rounds cost neither a disk request nor memory each.
type ringReader struct {
	file vfs.File
	size int64 // of the ring
	from int64 // the position of buf in the file
	buf  []byte
}

// read returns n bytes at pos, which stay valid until the next call. The range must consist of whole blocks of the
// ring. The reader must not be used after an error.
func (r *ringReader) read(pos, n int64) ([]byte, error) {
	var buffered []byte
	if skip := pos - r.from; skip >= 0 && skip < int64(len(r.buf)) {
		buffered = r.buf[skip:]
	}
	if int64(len(buffered)) >= n {
		return buffered[:n], nil
	}
	length := int(max(n, min(readAhead, r.size-pos)))
	if length > cap(r.buf) {
		r.buf = vfs.AlignedBlock(length)
	}
	r.from, r.buf = pos, r.buf[:length]
	kept := copy(r.buf, buffered)
	if err := vfs.ReadFull(r.file, r.buf[kept:], pos+int64(kept)); err != nil {
		return nil, fmt.Errorf("read journal %s at %d: %w", r.file.Name(), pos, err)
	}
	return r.buf[:n], nil
}
