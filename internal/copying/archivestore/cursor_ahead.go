package archivestore

import (
	"context"
	"slices"

	"holdfast/internal/copying/archive"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
)

// smallChunksMax is how many small chunks one ReadAhead fetches.
const smallChunksMax = 2 * readsAtOnce

// ReadAhead is like Read, but fetches consecutive small chunks in parallel, up to `maxBytes` in total. A partition
// with few writes has a small chunk for every restore point. The result ends before the first chunk that cannot be
// read, and the next call returns that chunk's error.
func (c *Cursor) ReadAhead(ctx context.Context, from kafka.Offset, maxBytes int) (all Piece, _ error) {
	first, err := c.find(ctx, from)
	if err != nil {
		return Piece{}, err
	}
	chunks := c.smallChunksFrom(first, maxBytes)
	if len(chunks) < 2 {
		return c.Read(ctx, from, maxBytes)
	}
	pieces, errs := make([]Piece, len(chunks)), make([]error, len(chunks))
	parallel.Each(len(chunks), readsAtOnce, func(i int) {
		pieces[i], errs[i] = (&Cursor{a: c.a, dir: c.dir}).readChunk(ctx, chunks[i], max(from, chunks[i].From), chunks[i].Size)
	})
	for i := 0; i < len(pieces) && errs[i] == nil; i++ {
		all = Piece{Batches: append(all.Batches, pieces[i].Batches...), End: pieces[i].End, Records: all.Records + pieces[i].Records}
	}
	return all, withEntry(first, errs[0])
}

// smallChunksFrom returns the chunk `first`, which find has just returned, and those after it in the same manifest or
// page, for as long as they are small and fit into `maxBytes`.
func (c *Cursor) smallChunksFrom(first archive.Entry, maxBytes int) []archive.Entry {
	chunks := c.manifest.Chunks
	if _, isPaged := entryAt(c.manifest.Pages, first.To-1); isPaged {
		chunks = c.page.Chunks
	}
	chunks = chunks[slices.Index(chunks, first):]
	for i, e := range chunks {
		if maxBytes -= e.Size; i == smallChunksMax || e.IsHole() || e.Size > archive.BlockBytes || maxBytes < 0 {
			return chunks[:i]
		}
	}
	return chunks
}
