package log

import "slices"

// batchAheadBytes is how much a batchReader reads beyond the bytes that it was asked for. The buffer stays small
// enough for the processor's cache, from which the checksum is then computed.
const batchAheadBytes = 128 << 10

// batchReader reads the headers and batches of a verification in ascending order. Within the bytes [from, to) it
// reads ahead, so that each byte is copied from the page cache once and small batches share a system call.
type batchReader struct {
	file     scanReader
	from, to int64
	buffer   *[]byte
	at       int64 // the file position of `held`
	held     []byte
}

// ReadAt implements io.ReaderAt.
func (r *batchReader) ReadAt(p []byte, off int64) (int, error) {
	if off >= r.from && off+int64(len(p)) <= r.to && r.load(off, len(p)) {
		return copy(p, r.held[off-r.at:]), nil
	}
	return r.file.ReadAt(p, off)
}

// batch returns the `size` bytes at the position `off`. They are valid until the next call of a method.
func (r *batchReader) batch(off int64, size int) ([]byte, error) {
	if r.load(off, size) {
		return r.held[off-r.at:][:size], nil
	}
	// The unreadable bytes may lie after the batch, so only a read of exactly the batch can fail it.
	exact := (*r.buffer)[:size]
	return exact, readFull(&r.file, r.file.s.name, exact, off)
}

// load makes `held` cover the `size` bytes at the position `off`, and reports whether that succeeded. After a
// failure, the buffer holds nothing but has room for `size` bytes.
func (r *batchReader) load(off int64, size int) bool {
	var have []byte
	if r.at <= off && off <= r.at+int64(len(r.held)) {
		have = r.held[off-r.at:]
	}
	if len(have) >= size {
		return true
	}
	want := max(size, int(min(int64(size+batchAheadBytes), r.to-off)))
	*r.buffer = slices.Grow((*r.buffer)[:0], want)
	r.at, r.held = off, (*r.buffer)[:want]
	kept := copy(r.held, have)
	if n, _ := r.file.ReadAt(r.held[kept:], off+int64(kept)); kept+n < want {
		// The exact read that follows reports the error. Reading ahead ends, because each try at a bad sector is slow.
		r.held, r.to = nil, 0
	}
	return r.held != nil
}
