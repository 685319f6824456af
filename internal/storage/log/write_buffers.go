package log

import (
	"slices"
	"sync"
	"sync/atomic"

	"holdfast/internal/platform/vfs"
)

// Batches of up to half of bufferBytes are collected in a write buffer, and written to the segment together. The
// kernel then allocates, fills and writes back a few large pages, instead of several small pages for each batch. At
// most buffersMax logs of a data directory have a buffer.
const (
	bufferBytes = 64 << 10
	buffersMax  = 256
)

// The appends that are staged for a direct write take at most chunksMax chunks in a data directory. Further appends go
// through the page cache.
const (
	chunkBytes = 256 << 10
	chunksMax  = 128
)

// WriteBuffers limits the write buffers of a data directory's logs. The zero value is ready, and nil has no buffers.
type WriteBuffers struct {
	used atomic.Int32
	free sync.Pool

	chunks struct {
		sync.Mutex
		free       [][]byte // the last one is taken first, so that few of them are ever touched
		wereMapped bool
	}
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

// takeChunks returns n aligned chunks, or reports that there are too few. They are valid while w is reachable.
func (w *WriteBuffers) takeChunks(n int) (taken [][]byte, isEnough bool) {
	if w == nil {
		return nil, false
	}
	c := &w.chunks
	c.Lock()
	defer c.Unlock()
	if !c.wereMapped {
		c.free, c.wereMapped = slices.Collect(slices.Chunk(vfs.DirectMemory(w, chunksMax*chunkBytes), chunkBytes)), true
		slices.Reverse(c.free)
	}
	left := len(c.free) - n
	if left < 0 {
		return nil, false
	}
	taken = slices.Clone(c.free[left:])
	c.free = c.free[:left]
	slices.Reverse(taken) // Chunks that adjoin in memory share a piece of the disk's request.
	return taken, true
}

func (w *WriteBuffers) putChunks(chunks [][]byte) {
	w.chunks.Lock()
	defer w.chunks.Unlock()
	for _, chunk := range slices.Backward(chunks) {
		w.chunks.free = append(w.chunks.free, chunk)
	}
}
