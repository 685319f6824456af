package journal

import (
	"errors"
	"fmt"

	"holdfast/internal/platform/vfs"
)

// growRetry is how many calls of Grow pass after one that found the disk full.
const growRetry = 256

// Growth says how the ring grows.
type Growth struct {
	Bytes int64
	Step  int64 // bytes of one write, in whole blocks
	// Enough, unless it is nil, is asked after each step, and ends the growth there.
	Enough func() bool
}

// Grow makes the ring larger, as far as it may become, and reports whether it did. A full disk is no error: the ring
// works as it is.
func (j *Journal) Grow(g Growth) (bool, error) {
	j.mu.Lock()
	size, failed := j.mu.size, j.mu.failed
	s := super{tail: j.mu.tail, lap: j.mu.lap}
	j.mu.Unlock()
	if failed != nil || size >= j.o.Size {
		return false, failed
	}
	if j.growPause > 0 {
		j.growPause--
		return false, nil
	}
	var err error
	s.size, err = j.extend(size, min(j.o.Size, size+aligned(g.Bytes)), g)
	if errors.Is(err, vfs.ErrNoSpace) {
		j.growPause = growRetry
		// Give back what was taken; a longer file than the superblock says is no
		// harm.
		_ = j.file.Truncate(size)
		return false, nil
	} else if err != nil {
		return false, j.fail(fmt.Errorf("grow journal: %w", err))
	}
	if !j.o.Plants(mutantGrowUnsynced) {
		if err := j.file.Sync(); err != nil {
			return false, j.fail(fmt.Errorf("sync grown journal: %w", err))
		}
	}
	if err := j.writeSuper(s); err != nil {
		return false, j.fail(err)
	}
	j.mu.Lock()
	j.mu.size = s.size
	j.mu.Unlock()
	return true, nil
}

// extend is prewrite through a descriptor of its own: through the synchronous one, each step costs a commit of the
// file system, three requests in a row instead of one. Without direct I/O that one stays, because zeroes in the page
// cache would meet a full disk only in the sync, whose error is final.
func (j *Journal) extend(from, to int64, g Growth) (int64, error) {
	if !j.direct {
		return prewrite(j.file, from, to, g)
	}
	f, err := j.o.FS.OpenFile(j.o.Name, vfs.Write|vfs.Direct)
	if vfs.NoDescriptor(err) {
		return prewrite(j.file, from, to, g)
	} else if err != nil {
		return 0, err
	}
	end, err := prewrite(f, from, to, g)
	return end, errors.Join(err, f.Close())
}

// prewrite fills [from, to) with zeroes, so that later writes change no
// metadata of the file. It returns how far it got.
func prewrite(f vfs.File, from, to int64, g Growth) (int64, error) {
	zero := vfs.AlignedBlock(int(g.Step))
	for from < to {
		n, err := f.WriteAt(zero[:min(g.Step, to-from)], from)
		if err != nil {
			return 0, err
		}
		from += int64(n)
		if g.Enough != nil && g.Enough() {
			break
		}
	}
	return from, nil
}
