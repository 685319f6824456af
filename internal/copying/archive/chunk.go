package archive

import (
	"encoding/binary"
	"errors"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// A chunk is an object that holds record batches, grouped into blocks. A footer with one index entry for each block
// follows the blocks:
//
//	+---------+---------+-----+---------+---------+-----+-------+--------+
//	| block 0 | block 1 | ... | entry 0 | entry 1 | ... | count | "HFC1" |
//	+---------+---------+-----+---------+---------+-----+-------+--------+
const (
	// ChunkBytes and BlockBytes are the sizes at which a chunk and a block are closed. A batch larger than
	// BlockBytes gets a block of its own.
	ChunkBytes = 16 << 20
	BlockBytes = 1 << 20
	// BlocksMax is the maximum number of blocks in a chunk. ChunkBytesMax is the largest chunk size that a reader
	// accepts.
	BlocksMax     = 4096
	ChunkBytesMax = 1 << 30

	entryBytes   = 8 + 8 + 4 + 4
	trailerBytes = 4 + 4
	chunkMagic   = "HFC1"
)

// Block describes a run of whole record batches in a chunk, which are read and checksummed together.
type Block struct {
	From         kafka.Offset
	MaxTimestamp kafka.Timestamp
	Position     int // Position is the byte offset in the chunk.
	Size         int
	Sum          uint32
}

// BlockOf returns the Block for the bytes of `chunk` from `position` to the end. `headers` are the headers of the
// batches in those bytes.
func BlockOf(chunk []byte, position int, headers []record.Header) Block {
	b := Block{From: headers[0].BaseOffset, MaxTimestamp: kafka.NoTimestamp, Position: position, Size: len(chunk) - position,
		Sum: Sum(chunk[position:])}
	for i := range headers {
		b.MaxTimestamp = max(b.MaxTimestamp, headers[i].MaxTimestamp)
	}
	return b
}

// FooterBytes returns the size of the footer of a chunk with the given number of blocks.
func FooterBytes(blocks int) int { return blocks*entryBytes + trailerBytes }

// Seal appends the footer to `chunk`, whose records end at the offset `to`. It returns the finished chunk and its
// manifest entry, in which the name is not set yet.
func Seal(chunk []byte, blocks []Block, to kafka.Offset) ([]byte, Entry) {
	footer := len(chunk)
	for _, b := range blocks {
		chunk = binary.BigEndian.AppendUint64(chunk, uint64(b.From))
		chunk = binary.BigEndian.AppendUint64(chunk, uint64(b.MaxTimestamp))
		chunk = binary.BigEndian.AppendUint32(chunk, uint32(b.Size))
		chunk = binary.BigEndian.AppendUint32(chunk, b.Sum)
	}
	chunk = append(binary.BigEndian.AppendUint32(chunk, uint32(len(blocks))), chunkMagic...)
	return chunk, Entry{Object: Object{Size: len(chunk), Sum: Sum(chunk[footer:])}, From: blocks[0].From, To: to, Blocks: len(blocks)}
}

// ErrChecksum means that the bytes read from the store differ from the bytes that were written.
var ErrChecksum = errors.New("its size or its checksum is wrong")

var errFooter = errors.New("its footer does not fit its entry in the manifest")

// ParseFooter validates a chunk's footer against the chunk's manifest entry `e`, and returns the blocks. `footer`
// is the last FooterBytes(e.Blocks) bytes of the chunk.
func ParseFooter(footer []byte, e Entry) ([]Block, error) {
	if len(footer) != FooterBytes(e.Blocks) || Sum(footer) != e.Sum {
		return nil, ErrChecksum
	}
	blocks, position := make([]Block, e.Blocks), 0
	for i := range blocks {
		x := footer[i*entryBytes:]
		b := Block{From: kafka.Offset(binary.BigEndian.Uint64(x)), MaxTimestamp: kafka.Timestamp(binary.BigEndian.Uint64(x[8:])),
			Position: position, Size: int(binary.BigEndian.Uint32(x[16:])), Sum: binary.BigEndian.Uint32(x[20:])}
		if i == 0 && b.From != e.From || i > 0 && b.From <= blocks[i-1].From || b.From >= e.To || b.Size < record.HeaderSize {
			return nil, errFooter
		}
		blocks[i], position = b, position+b.Size
	}
	if position+len(footer) != e.Size || string(footer[len(footer)-len(chunkMagic):]) != chunkMagic {
		return nil, errFooter
	}
	return blocks, nil
}
