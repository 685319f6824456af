package archivestore

import (
	"context"
	"errors"
	"fmt"
	"sort"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Cursor reads the records of one partition of a restore point. It caches the manifest, page and chunk footer that
// it read last, and is not safe for concurrent use.
type Cursor struct {
	a    Archive
	id   kafka.TopicIDPartition
	dir  string
	part archive.Partition

	manifest *archive.ChunkList
	page     archive.ChunkList
	chunk    archive.Entry
	blocks   []archive.Block // blocks is the block index from the footer of `chunk`.

	// point and rebuilt are the arguments of Rebuilding. listDamage is why a list was last rebuilt.
	point      meta.PointID
	rebuilt    func(damage error)
	listDamage error
}

// Cursor returns a cursor for one partition of a topic in a restore point. It sends no request to the store.
func (a Archive) Cursor(topic *archive.Topic, index kafka.PartitionIndex) *Cursor {
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID(topic.ID), Partition: index}
	return &Cursor{a: a, id: id, dir: archive.Dir(id), part: topic.Partition(index)}
}

// Piece is a run of record batches with contiguous offsets. The first batch may begin below the requested offset.
type Piece struct {
	Batches []byte
	End     kafka.Offset
	Records int64
}

// Read returns the batches from the offset `from` on, out of a single chunk. It reads whole blocks: about
// `maxBytes` in total, and at least one block.
func (c *Cursor) Read(ctx context.Context, from kafka.Offset, maxBytes int) (Piece, error) {
	e, err := c.find(ctx, from)
	if err != nil {
		return Piece{}, err
	}
	piece, err := c.readChunk(ctx, e, from, maxBytes)
	return piece, withEntry(e, err)
}

// readBlock reads the block that contains `offset`, without batches below the partition's start in the restore
// point. It also returns the offset at which the result begins.
func (c *Cursor) readBlock(ctx context.Context, offset kafka.Offset) (_ Piece, from kafka.Offset, _ error) {
	e, err := c.find(ctx, offset)
	if err != nil {
		return Piece{}, 0, err
	}
	whole, err := c.open(ctx, c.dir+"/"+e.Name, e)
	if err != nil {
		return Piece{}, 0, withEntry(e, err)
	}
	from = max(c.blocks[c.blockWith(offset)].From, c.part.From)
	piece, err := c.readOpened(ctx, whole, from, 0)
	return piece, from, withEntry(e, err)
}

func (c *Cursor) readChunk(ctx context.Context, e archive.Entry, from kafka.Offset, maxBytes int) (Piece, error) {
	whole, err := c.open(ctx, c.dir+"/"+e.Name, e)
	if err != nil {
		return Piece{}, err
	}
	return c.readOpened(ctx, whole, from, maxBytes)
}

func (c *Cursor) blockWith(offset kafka.Offset) int {
	return sort.Search(len(c.blocks), func(i int) bool { return c.blocks[i].From > offset }) - 1
}

// readOpened reads blocks from the chunk that open has just opened. `whole` is the chunk's content if open returned
// it, and otherwise nil. It does not change the cursor, so several calls may run at once.
func (c *Cursor) readOpened(ctx context.Context, whole []byte, from kafka.Offset, maxBytes int) (piece Piece, _ error) {
	name, first := c.dir+"/"+c.chunk.Name, c.blockWith(from)
	at := c.blocks[first].Position
	next, end := c.pieceEnd(first, maxBytes)
	size := c.blocks[next-1].Position + c.blocks[next-1].Size - at
	validate := func(content []byte) (err error) {
		piece, err = pieceOf(content, c.blocks[first:next], from, end)
		return err
	}
	if whole != nil && validate(whole[min(at, len(whole)):min(at+size, len(whole))]) == nil {
		return piece, nil
	}
	err := c.a.read(ctx, name, at, size, validate)
	return piece, err
}

// pieceEnd returns the block and the offset that follow a piece of about `maxBytes`, which begins with the block `first`.
func (c *Cursor) pieceEnd(first, maxBytes int) (next int, end kafka.Offset) {
	for next = first + 1; next < len(c.blocks); next++ {
		if b := c.blocks[next]; b.Position+b.Size-c.blocks[first].Position > maxBytes {
			return next, b.From
		}
	}
	return next, c.chunk.To
}

// find returns the manifest entry of the chunk that contains `offset`. For a hole in a rebuilt list, it returns
// the hole together with an error.
func (c *Cursor) find(ctx context.Context, offset kafka.Offset) (e archive.Entry, err error) {
	if offset < c.part.From || offset >= c.part.To {
		return e, fmt.Errorf("the point has the offsets from %d to below %d, and not %d", c.part.From, c.part.To, offset)
	}
	if c.manifest == nil {
		l, err := c.a.readManifest(ctx, c.dir, c.part.Manifest)
		if err == nil && (l.Start > c.part.From || l.End() != c.part.To) {
			err = c.a.corruptError(c.dir+"/"+c.part.Manifest.Name, errors.New("it has other offsets than its point says"))
		}
		if err != nil {
			l, err = c.orRebuilt(ctx, archive.Entry{Object: c.part.Manifest, To: c.part.To}, err)
		}
		if err != nil {
			return e, err
		}
		c.manifest = &l
	}
	chunks := c.manifest.Chunks
	if page, isPaged := entryAt(c.manifest.Pages, offset); isPaged {
		if err := c.openPage(ctx, page, offset); err != nil {
			return e, err
		}
		chunks = c.page.Chunks
	}
	if e, _ = entryAt(chunks, offset); e.IsHole() {
		return e, c.holeError(e)
	}
	return e, nil
}

// openPage loads the page that covers `offset`, unless that page is cached.
func (c *Cursor) openPage(ctx context.Context, page archive.Entry, offset kafka.Offset) error {
	if _, has := entryAt(c.page.Chunks, offset); has {
		return nil
	}
	l, err := c.a.readPage(ctx, c.dir, page, c.manifest.Start)
	if err != nil {
		l, err = c.orRebuilt(ctx, page, err)
	}
	if err == nil {
		c.page = l
	}
	return err
}

func entryAt(list []archive.Entry, offset kafka.Offset) (archive.Entry, bool) {
	i := sort.Search(len(list), func(i int) bool { return list[i].To > offset })
	if i == len(list) || list[i].From > offset {
		return archive.Entry{}, false
	}
	return list[i], true
}

// open loads the footer of a chunk, unless the footer is cached. A small chunk is read in full and returned, which
// saves a second request to the store.
func (c *Cursor) open(ctx context.Context, name string, e archive.Entry) (whole []byte, _ error) {
	if c.chunk == e {
		return nil, nil
	}
	footer, from := e.Size-archive.FooterBytes(e.Blocks), 0
	if footer > archive.BlockBytes {
		from = footer
	}
	var blocks []archive.Block
	err := c.a.read(ctx, name, from, e.Size-from+1, func(content []byte) (err error) {
		whole = content
		blocks, err = archive.ParseFooter(content[min(footer-from, len(content)):], e)
		return err
	})
	if err != nil {
		return nil, err
	}
	if c.chunk, c.blocks = e, blocks; from > 0 {
		return nil, nil
	}
	return whole, nil
}

// pieceOf verifies the checksums of `blocks`, and that their batches are contiguous up to the offset `end`. The
// result omits batches that lie entirely below `from`.
func pieceOf(content []byte, blocks []archive.Block, from, end kafka.Offset) (Piece, error) {
	piece, err := checkBlocks(content, blocks, from)
	if err == nil && piece.End != end {
		return Piece{}, fmt.Errorf("a block ends at offset %d, and not at %d", piece.End, end)
	}
	return piece, err
}

// checkBlocks is pieceOf for blocks whose end offset is not known.
func checkBlocks(content []byte, blocks []archive.Block, from kafka.Offset) (Piece, error) {
	rest := content
	for _, b := range blocks {
		if len(rest) < b.Size || archive.Sum(rest[:b.Size]) != b.Sum {
			return Piece{}, archive.ErrChecksum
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
	return piece, nil
}
