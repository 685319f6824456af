package journal

import (
	"errors"
	"fmt"

	"holdfast/internal/platform/vfs"
)

// A released journal round stays readable on disk until the ring buffer wraps around, which may never happen on an
// idle broker. Erase overwrites such rounds with zeroes, so that records removed by compaction disappear from the
// journal too.

// eraseStep is the number of bytes erased by one write. A flush round waits for at most one step, and only if it
// needs the same part of the file.
const eraseStep = 256 << 10

// span is the byte range [pos, end) of the journal file.
type span struct{ pos, end int64 }

func (s span) overlaps(o span) bool { return s.pos < o.end && o.pos < s.end }

// releasedBlocks has one element per block of the journal file. An element is true if the block may still hold data
// of a released round.
type releasedBlocks []bool

func (r *releasedBlocks) mark(s span, there bool) {
	first, end := int(s.pos/vfs.BlockSize), int(s.end/vfs.BlockSize)
	if end > len(*r) {
		*r = append(*r, make(releasedBlocks, end-len(*r))...)
	}
	for i := first; i < end; i++ {
		(*r)[i] = there
	}
}

// next returns the first run of blocks that need erasing at or after the position `from`, limited to eraseStep
// bytes. The span is empty if there is no such block.
func (r releasedBlocks) next(from int64) span {
	first := int(from / vfs.BlockSize)
	for first < len(r) && !r[first] {
		first++
	}
	end := first
	for end < len(r) && r[end] && end-first < eraseStep/vfs.BlockSize {
		end++
	}
	return span{int64(first) * vfs.BlockSize, int64(end) * vfs.BlockSize}
}

// Erase durably writes zeroes over the next piece of released rounds at or after the position `from`, and returns
// the position at which to continue. A caller that starts at 0 and continues until `done` has erased everything
// that was released before. The call may be retried after vfs.ErrNoSpace; any other error is permanent.
func (j *Journal) Erase(from int64) (next int64, done bool, err error) {
	piece, err := j.reserveErase(from)
	if err != nil || piece.pos == piece.end {
		return from, err == nil, err
	}
	err = j.write(vfs.AlignedBlock(int(piece.end-piece.pos)), piece.pos)
	j.mu.Lock()
	close(j.mu.erased)
	j.mu.erasing = span{}
	j.remains.mark(piece, err != nil)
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
func (j *Journal) reserveErase(from int64) (span, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.mu.failed != nil {
		return span{}, j.mu.failed
	}
	// Do not erase blocks that newer rounds have reused. Those blocks are marked again when the newer rounds are
	// released.
	j.remains.mark(j.mu.writing, false)
	for i := len(j.mu.live) - 1; i >= 0 && j.mu.live[i].seq >= j.unseen; i-- {
		j.remains.mark(span{j.mu.live[i].pos, j.mu.live[i].end}, false)
	}
	j.unseen = j.mu.next
	piece := j.remains.next(from)
	if piece.pos < piece.end {
		j.mu.erasing, j.mu.erased = piece, make(chan struct{})
	}
	return piece, nil
}
