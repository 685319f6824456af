package archivestore

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/mirror"
)

// BufferBytes is the size of each buffer in Buffers: a chunk, the block that fills it, and the block that is read from
// the log.
const BufferBytes = archive.ChunkBytes + archive.BlockBytes*9/8 + archive.BlockBytes

// Buffers is a bounded pool of memory for large chunks, shared by all uploads of a broker. A buffer is allocated only
// when all others are in use. A sync.Pool would keep an extra buffer for each processor.
type Buffers struct {
	inUse chan struct{}

	mu   sync.Mutex
	idle []*buffer
}

// buffer is the memory for one chunk, and for the block that is being read from the log.
type buffer struct{ chunk, block []byte }

// NewBuffers returns a pool that allows `n` large chunks to be built or sent at the same time. With one buffer, uploads
// start no goroutines.
func NewBuffers(n int) *Buffers { return &Buffers{inUse: make(chan struct{}, n)} }

// Shrink frees all but `keep` of the buffers that are not in use.
func (b *Buffers) Shrink(keep int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.idle = slices.Delete(b.idle, min(keep, len(b.idle)), len(b.idle))
}

func (b *Buffers) take(ctx context.Context) (*buffer, error) {
	select {
	case b.inUse <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.idle) == 0 {
		return &buffer{make([]byte, 0, BufferBytes-archive.BlockBytes), make([]byte, 0, archive.BlockBytes)}, nil
	}
	x := b.idle[0]
	b.idle = slices.Delete(b.idle, 0, 1)
	return x, nil
}

// release ends the use of `x`, which may be nil.
func (b *Buffers) release(x *buffer, isReusable bool) {
	if x == nil {
		return
	}
	if isReusable {
		b.mu.Lock()
		b.idle = append(b.idle, x)
		b.mu.Unlock()
	}
	<-b.inUse
}

// takeLarge takes a large buffer from the shared pool, but only once the chunk is about to outgrow one block.
// Uploads of many small partitions therefore need little memory.
func (u *Upload) takeLarge(ctx context.Context) (err error) {
	if u.large != nil || len(u.copy.Batches) < archive.BlockBytes/2 && u.Task.Log.Backlog(u.Previous) < archive.BlockBytes {
		return nil
	}
	if u.large, err = u.Buffers.take(ctx); err == nil {
		u.copy.Batches, u.scratch = append(u.large.chunk, u.copy.Batches...), u.large.block
	}
	return err
}

// releaseBuffer returns the large buffer to the pool and drops buffered records, so that an upload holds no record
// memory while it waits for its next Run.
func (u *Upload) releaseBuffer() {
	u.Buffers.release(u.large, true)
	u.forgetChunk()
}

func (u *Upload) forgetChunk() {
	u.large, u.copy, u.blocks, u.scratch = nil, mirror.AppendBuffer{}, nil, nil
}

// chunkPut is the write of one chunk.
type chunkPut struct {
	entry    archive.Entry
	progress uploadProgress // progress is that of the upload at the chunk's end.
	result   chan error
}

// putsAtOnce returns how many chunks the upload may send at the same time. The first chunk goes alone, so that a
// partition whose writes hang does not take all buffers. So does each chunk after a failure, because the chunks behind a
// failed one are sent in vain.
func (u *Upload) putsAtOnce() int {
	if u.chunks == 0 || u.IsRetry {
		return 1
	}
	return cap(u.Buffers.inUse)
}

// putChunk sends the current chunk to the store, and returns when the upload may build the next one.
func (u *Upload) putChunk(ctx context.Context) error {
	content, e := archive.Seal(u.copy.Batches, u.blocks, u.end)
	e.Name = u.name(archive.KindChunk)
	u.dateChunk(&e)
	p, large, path := &chunkPut{e, u.uploadProgress, make(chan error, 1)}, u.large, u.path(u.dir()+"/"+e.Name)
	u.sending = append(u.sending, p)
	u.forgetChunk()
	put := func() {
		err := u.Store.Put(ctx, path, content)
		u.Buffers.release(large, err == nil) // A failed write may still be reading the buffer.
		p.result <- err
	}
	if u.putsAtOnce() == 1 {
		put()
	} else {
		inBackground(put)
	}
	return u.awaitChunks(ctx, u.putsAtOnce()-1)
}

// awaitChunks adds stored chunks to the list in order, until at most `most` are being sent. After an error, it waits
// for all the other chunks and discards them, because a list has no gaps.
func (u *Upload) awaitChunks(ctx context.Context, most int) (err error) {
	for ; len(u.sending) > most || err != nil && len(u.sending) > 0; u.sending = u.sending[1:] {
		p := u.sending[0]
		if err = cmp.Or(err, <-p.result); err != nil {
			u.Failed, u.IsRetry = append(u.Failed, p.entry.Name), true
			continue
		}
		u.Stored, u.Names = u.Stored+int64(p.entry.Size), append(u.Names, p.entry.Name)
		u.list.Chunks, u.chunks, u.saved = append(u.list.Chunks, p.entry), u.chunks+1, p.progress
		err = u.putFullPage(ctx)
	}
	return err
}
