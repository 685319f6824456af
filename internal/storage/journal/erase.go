package journal

import (
	"errors"
	"fmt"

	"holdfast/internal/platform/vfs"
)

// A round that was released stays readable until the ring laps it, which on a quiet broker may be
// never. Erase writes zeroes over such rounds, so that what compaction has removed is gone here, too.

// eraseStep is how much is erased at once: a round waits for one step at most, and only if it goes there.
const eraseStep = 256 << 10

// span is the bytes [pos, end) of the file.
type span struct{ pos, end int64 }

func (s span) overlaps(o span) bool { return s.pos < o.end && o.pos < s.end }

// remains says of each block of the file whether a released round may still be there.
type remains []bool

func (r *remains) mark(s span, there bool) {
	first, end := int(s.pos/vfs.BlockSize), int(s.end/vfs.BlockSize)
	if end > len(*r) {
		*r = append(*r, make(remains, end-len(*r))...)
	}
	for i := first; i < end; i++ {
		(*r)[i] = there
	}
}

// next is the first run of such blocks from a position on, of at most eraseStep bytes; empty without one.
func (r remains) next(from int64) span {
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

// Erase writes zeroes, durably, over the next piece of released rounds at or after a position, and
// returns where to go on. Who begins at 0 and goes on until done has erased all that was released before.
// After vfs.ErrNoSpace it may be tried again; any other error is for ever.
func (j *Journal) Erase(from int64) (next int64, done bool, err error) {
	piece, err := j.claim(from)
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
	case errors.Is(err, vfs.ErrNoSpace): // a file system that never writes in place
		return from, false, fmt.Errorf("erase journal at %d: %w", piece.pos, err)
	case err != nil:
		return from, false, j.fail(fmt.Errorf("erase journal at %d: %w", piece.pos, err))
	}
	return piece.end, false, nil
}

// claim chooses the next piece, and keeps rounds away from it.
func (j *Journal) claim(from int64) (span, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.mu.failed != nil {
		return span{}, j.mu.failed
	}
	// Newer rounds have taken these places. They are marked again when they are released.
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
