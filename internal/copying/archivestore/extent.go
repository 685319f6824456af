package archivestore

import (
	"context"
	"math"
	"slices"

	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
)

// Level is the place of an Extent in the tree that leads from a manifest to the records.
type Level uint8

// The levels, from the root of the tree to its leaves.
const (
	LevelManifest Level = iota
	LevelPage
	LevelChunk // LevelChunk is a chunk that is so large that its footer is read before its records.
	LevelRecords
)

// Extent is a range of a partition's offsets for which one request to the store returns either the records or a list
// of smaller extents. Unlike a Cursor, an Extent has no state, so any number of extents can be read in parallel.
type Extent struct {
	From, To kafka.Offset
	// MaxTimestamp is at least the largest timestamp of the extent's records.
	MaxTimestamp kafka.Timestamp
	Level        Level
	// Bytes is the size of the records of a chunk or a leaf, and otherwise the size of the list.
	Bytes int
	// Entry names the object that is read.
	Entry archive.Entry

	blocks []archive.Block // blocks is nil for a small chunk, which is read together with its footer.
	end    kafka.Offset    // end is the offset after the last batch of a leaf, which may be above To.
}

// ManifestExtent returns the root of the tree for the offsets [from, to) of a manifest.
func ManifestExtent(manifest archive.Object, from, to kafka.Offset) Extent {
	return Extent{From: from, To: to, MaxTimestamp: math.MaxInt64, Bytes: manifest.Size, Entry: archive.Entry{Object: manifest}}
}

func extentOf(e archive.Entry) Extent {
	x := Extent{From: e.From, To: e.To, MaxTimestamp: e.MaxTimestamp, Level: LevelRecords, Bytes: e.Size, Entry: e, end: e.To}
	if e.Age == 0 {
		x.MaxTimestamp = math.MaxInt64
	}
	switch {
	case e.Blocks == 0:
		x.Level = LevelPage
	case e.Blocks > 1 && e.Size-archive.FooterBytes(e.Blocks) > archive.BlockBytes:
		x.Level = LevelChunk
	}
	return x
}

// Expand reads the manifest, page or chunk footer of x, and returns the extents that it lists within the offsets of x.
// A manifest may cover fewer offsets than x.
func (a Archive) Expand(ctx context.Context, id kafka.TopicIDPartition, x Extent) (parts []Extent, err error) {
	var list archive.ChunkList
	switch dir := archive.Dir(id); x.Level {
	case LevelManifest:
		list, err = a.readManifest(ctx, dir, x.Entry.Object)
	case LevelPage:
		list, err = a.readPage(ctx, dir, x.Entry, x.From)
	default:
		parts, err = a.readLeaves(ctx, dir+"/"+x.Entry.Name, x.Entry)
	}
	if err != nil {
		return nil, err
	}
	for _, e := range slices.Concat(list.Pages, list.Chunks) {
		parts = append(parts, extentOf(e))
	}
	for i := range parts {
		parts[i].From, parts[i].To = max(parts[i].From, list.Start), min(parts[i].To, x.To)
	}
	return slices.DeleteFunc(parts, func(p Extent) bool { return p.To <= max(x.From, p.From) }), nil
}

// readLeaves reads the footer of a chunk, and groups its blocks into extents of up to archive.BlockBytes.
func (a Archive) readLeaves(ctx context.Context, name string, e archive.Entry) (leaves []Extent, _ error) {
	size := archive.FooterBytes(e.Blocks)
	var blocks []archive.Block
	err := a.read(ctx, name, e.Size-size, size+1, func(footer []byte) (err error) {
		blocks, err = archive.ParseFooter(footer, e)
		return err
	})
	if err != nil {
		return nil, withEntry(e, err)
	}
	for _, b := range blocks {
		if n := len(leaves); n == 0 || leaves[n-1].Bytes+b.Size > archive.BlockBytes {
			if n > 0 {
				leaves[n-1].To, leaves[n-1].end = b.From, b.From
			}
			leaves = append(leaves, Extent{From: b.From, To: e.To, MaxTimestamp: kafka.NoTimestamp, Level: LevelRecords, Entry: e,
				end: e.To})
		}
		x := &leaves[len(leaves)-1]
		x.blocks, x.Bytes, x.MaxTimestamp = append(x.blocks, b), x.Bytes+b.Size, max(x.MaxTimestamp, b.MaxTimestamp)
	}
	return leaves, nil
}

// ReadRecords reads and verifies the batches of an extent of LevelRecords. They have contiguous offsets and cover the
// extent, but may reach beyond it on both sides. The caller may modify the result.
func (a Archive) ReadRecords(ctx context.Context, id kafka.TopicIDPartition, x Extent) ([]byte, error) {
	name, e := archive.Dir(id)+"/"+x.Entry.Name, x.Entry
	from, most := 0, e.Size+1
	if x.blocks != nil {
		from, most = x.blocks[0].Position, x.Bytes
	}
	var piece Piece
	err := a.read(ctx, name, from, most, func(content []byte) (err error) {
		blocks := x.blocks
		if blocks == nil {
			footer := min(e.Size-archive.FooterBytes(e.Blocks), len(content))
			if blocks, err = archive.ParseFooter(content[footer:], e); err != nil {
				return err
			}
			content = content[:footer]
		}
		piece, err = pieceOf(content, blocks, blocks[0].From, x.end)
		return err
	})
	return piece.Batches, withEntry(e, err)
}
