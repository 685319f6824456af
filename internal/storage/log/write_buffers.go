package log

import (
	"sync"
	"sync/atomic"
)

// Batches of up to half of bufferBytes are collected in a write buffer, and written to the segment together. The
// kernel then allocates, fills and writes back a few large pages, instead of several small pages for each batch. At
// most buffersMax logs of a data directory have a buffer.
const (
	bufferBytes = 64 << 10
	buffersMax  = 256
)

// WriteBuffers limits the write buffers of a data directory's logs. The zero value is ready, and nil has no buffers.
type WriteBuffers struct {
	used atomic.Int32
	free sync.Pool
}

// take returns an empty buffer, or nil if all buffers are in use.
func (w *WriteBuffers) take() *[]byte {
	if w == nil {
		return nil
	}
	if w.used.Add(1) > buffersMax {
		w.used.Add(-1)
		return nil
	}
	if b, ok := w.free.Get().(*[]byte); ok {
		return b
	}
	return new(make([]byte, 0, bufferBytes))
}

func (w *WriteBuffers) put(b *[]byte) {
	w.free.Put(b)
	w.used.Add(-1)
}
