package journal

import (
	"errors"
	"fmt"

	"holdfast/internal/platform/vfs"
)

// A released journal round stays readable on disk until the ring buffer wraps around, which may never happen on an
// idle broker. Erase overwrites such rounds with zeroes, so that removed records disappear from the journal too.

// eraseStep is the number of bytes erased by one write. A flush round waits for at most one step, and only if it
// needs the same part of the file.
const eraseStep = 256 << 10

// span is the byte range [pos, end) of the journal file.
type span struct{ pos, end int64 }

func (s span) overlaps(o span) bool { return s.pos < o.end && o.pos < s.end }

// releasedBlocks has one element per block of the journal file. An element is the sequence number of the released
// round whose data the block may still hold, or 0.
type releasedBlocks []uint64

// anyRound stands for a round whose number is not known. No number is lower, so every erasure takes its blocks.
const anyRound = 1

func (r *releasedBlocks) mark(s span, seq uint64) {
	first, end := int(s.pos/vfs.BlockSize), int(s.end/vfs.BlockSize)
	if end > len(*r) {
		*r = append(*r, make(releasedBlocks, end-len(*r))...)
	}
	for i := first; i < end; i++ {
		(*r)[i] = seq
	}
}

// next returns the first run of blocks of rounds up to `upTo` at or after the position `from`, limited to eraseStep
// bytes. The span is empty if there is no such block.
func (r releasedBlocks) next(from int64, upTo uint64) span {
	isDue := func(block int) bool { return r[block] != 0 && r[block] <= upTo }
	first := int(from / vfs.BlockSize)
	for first < len(r) && !isDue(first) {
		first++
	}
	end := first
	for end < len(r) && isDue(end) && end-first < eraseStep/vfs.BlockSize {
		end++
	}
	return span{int64(first) * vfs.BlockSize, int64(end) * vfs.BlockSize}
}

// Erase durably writes zeroes over the next piece of released rounds up to `upTo` at or after the position `from`, and
// returns the position at which to continue. A caller that starts at 0 and continues until `done` has erased all of
// them that were released before. The call may be retried after vfs.ErrNoSpace; any other error is permanent.
func (j *Journal) Erase(from int64, upTo uint64) (next int64, done bool, err error) {
	piece, err := j.reserveErase(from, upTo)
	if err != nil || piece.pos == piece.end {
		return from, err == nil, err
	}
	err = j.write(vfs.AlignedBlock(int(piece.end-piece.pos)), piece.pos)
	j.mu.Lock()
	close(j.mu.erased)
	j.mu.erasing = span{}
	if err == nil {
		j.remains.mark(piece, 0)
		j.mu.zeroed += piece.end - piece.pos
	}
	j.mu.Unlock()
	switch {
	case errors.Is(err, vfs.ErrNoSpace): // a copy-on-write file system needs free space even to overwrite
		return from, false, fmt.Errorf("erase journal at %d: %w", piece.pos, err)
	case err != nil:
		return from, false, j.fail(fmt.Errorf("erase journal at %d: %w", piece.pos, err))
	}
	return piece.end, false, nil
}

// reserveErase chooses the next piece of the journal to erase, and blocks new rounds from writing there.
func (j *Journal) reserveErase(from int64, upTo uint64) (span, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.mu.failed != nil {
		return span{}, j.mu.failed
	}
	// Do not erase blocks that newer rounds have reused. Those blocks are marked again when the newer rounds are
	// released.
	j.remains.mark(j.mu.writing, 0)
	for i := len(j.mu.live) - 1; i >= 0 && j.mu.live[i].seq >= j.unseen; i-- {
		j.remains.mark(span{j.mu.live[i].pos, j.mu.live[i].end}, 0)
	}
	j.unseen = j.mu.next
	piece := j.remains.next(from, upTo)
	if piece.pos < piece.end {
		j.mu.erasing, j.mu.erased = piece, make(chan struct{})
	}
	return piece, nil
}
