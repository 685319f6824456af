package archive

import (
	"context"
	"errors"
	"fmt"
	"sort"

	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Cursor reads a partition of a point. It remembers the lists that it has read last, and is for one goroutine.
type Cursor struct {
	a    Archive
	dir  string
	part catalog.Partition

	manifest *catalog.Listing
	page     catalog.Listing
	chunk    catalog.Entry
	blocks   []catalog.Block // of chunk
}

// Cursor does not call the store.
func (a Archive) Cursor(topic *catalog.Topic, index kafka.PartitionIndex) *Cursor {
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID(topic.ID), Partition: index}
	return &Cursor{a: a, dir: catalog.Dir(id), part: topic.Partition(index)}
}

// Piece is batches without a hole between them. The first may begin below the offset that was asked for.
type Piece struct {
	Batches []byte
	End     kafka.Offset
	Records int64
}

// Read returns blocks of one chunk, from an offset of the partition on: about maxBytes of them, and at least one.
func (c *Cursor) Read(ctx context.Context, from kafka.Offset, maxBytes int) (Piece, error) {
	e, err := c.find(ctx, from)
	if err != nil {
		return Piece{}, err
	}
	piece, err := c.readChunk(ctx, e, from, maxBytes)
	return piece, about(e, err)
}

// readBlock returns all that the partition has of the block with an offset, and where that begins.
func (c *Cursor) readBlock(ctx context.Context, offset kafka.Offset) (_ Piece, from kafka.Offset, _ error) {
	e, err := c.find(ctx, offset)
	if err != nil {
		return Piece{}, 0, err
	}
	whole, err := c.open(ctx, c.dir+"/"+e.Name, e)
	if err != nil {
		return Piece{}, 0, about(e, err)
	}
	from = max(c.blocks[c.blockWith(offset)].From, c.part.From)
	piece, err := c.readOpened(ctx, whole, from, 0)
	return piece, from, about(e, err)
}

func (c *Cursor) readChunk(ctx context.Context, e catalog.Entry, from kafka.Offset, maxBytes int) (Piece, error) {
	whole, err := c.open(ctx, c.dir+"/"+e.Name, e)
	if err != nil {
		return Piece{}, err
	}
	return c.readOpened(ctx, whole, from, maxBytes)
}

func (c *Cursor) blockWith(offset kafka.Offset) int {
	return sort.Search(len(c.blocks), func(i int) bool { return c.blocks[i].From > offset }) - 1
}

// readOpened takes what open has returned.
func (c *Cursor) readOpened(ctx context.Context, whole []byte, from kafka.Offset, maxBytes int) (_ Piece, err error) {
	name, first := c.dir+"/"+c.chunk.Name, c.blockWith(from)
	at, next := c.blocks[first].Position, first+1
	for next < len(c.blocks) && c.blocks[next].Position+c.blocks[next].Size-at <= maxBytes {
		next++
	}
	size := c.blocks[next-1].Position + c.blocks[next-1].Size - at
	content := whole[min(at, len(whole)):min(at+size, len(whole))]
	if whole == nil {
		if content, err = c.a.get(ctx, name, at, size); err != nil {
			return Piece{}, err
		}
	}
	end := c.chunk.To
	if next < len(c.blocks) {
		end = c.blocks[next].From
	}
	piece, err := pieceOf(content, c.blocks[first:next], from, end)
	if err != nil {
		return Piece{}, c.a.damaged(name, err)
	}
	return piece, nil
}

// find returns the chunk that has an offset.
func (c *Cursor) find(ctx context.Context, offset kafka.Offset) (e catalog.Entry, err error) {
	if offset < c.part.From || offset >= c.part.To {
		return e, fmt.Errorf("the point has the offsets from %d to below %d, and not %d", c.part.From, c.part.To, offset)
	}
	if c.manifest == nil {
		l, err := c.a.listing(ctx, c.dir, c.part.Manifest)
		if err == nil && (l.Start > c.part.From || l.End() != c.part.To) {
			err = c.a.damaged(c.dir+"/"+c.part.Manifest.Name, errors.New("it has other offsets than its point says"))
		}
		if err != nil {
			return e, err
		}
		c.manifest = &l
	}
	page, isPaged := holding(c.manifest.Pages, offset)
	if !isPaged {
		e, _ = holding(c.manifest.Chunks, offset)
		return e, nil
	}
	if _, has := holding(c.page.Chunks, offset); !has {
		l, err := c.a.page(ctx, c.dir, page, c.manifest.Start)
		if err != nil {
			return e, err
		}
		c.page = l
	}
	e, _ = holding(c.page.Chunks, offset)
	return e, nil
}

func holding(list []catalog.Entry, offset kafka.Offset) (catalog.Entry, bool) {
	i := sort.Search(len(list), func(i int) bool { return list[i].To > offset })
	if i == len(list) || list[i].From > offset {
		return catalog.Entry{}, false
	}
	return list[i], true
}

// open reads the footer of a chunk. It returns all of a small one, which saves a call.
func (c *Cursor) open(ctx context.Context, name string, e catalog.Entry) (whole []byte, _ error) {
	if c.chunk == e {
		return nil, nil
	}
	footer, from := e.Size-catalog.FooterBytes(e.Blocks), 0
	if footer > catalog.BlockBytes {
		from = footer
	}
	content, err := c.a.get(ctx, name, from, e.Size-from+1)
	if err != nil {
		return nil, err
	}
	blocks, err := catalog.ParseFooter(content[min(footer-from, len(content)):], e)
	if err != nil {
		return nil, c.a.damaged(name, err)
	}
	if c.chunk, c.blocks = e, blocks; from > 0 {
		return nil, nil
	}
	return content, nil
}

// pieceOf checks blocks that end at an offset, and leaves out the batches below from.
func pieceOf(content []byte, blocks []catalog.Block, from, end kafka.Offset) (Piece, error) {
	rest := content
	for _, b := range blocks {
		if len(rest) < b.Size || catalog.Sum(rest[:b.Size]) != b.Sum {
			return Piece{}, catalog.ErrChecksum
		}
		rest = rest[b.Size:]
	}
	piece := Piece{Batches: content, End: blocks[0].From}
	for rest = content; len(rest) > 0; {
		h, err := record.ParseHeader(rest)
		if err != nil || h.Size() > len(rest) || h.BaseOffset != piece.End {
			return Piece{}, fmt.Errorf("it has no batch at offset %d", piece.End)
		}
		if piece.End, rest = h.End(), rest[h.Size():]; piece.End <= from {
			piece.Batches = rest
		} else if !h.Attributes.Control() {
			piece.Records += min(int64(h.Count), int64(piece.End-from))
		}
	}
	if piece.End != end {
		return Piece{}, fmt.Errorf("a block ends at offset %d, and not at %d", piece.End, end)
	}
	return piece, nil
}
