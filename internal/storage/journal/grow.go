package journal

import (
	"errors"
	"fmt"

	"holdfast/internal/platform/vfs"
)

// growRetry is the number of Grow calls that are skipped after a call has found the disk full.
const growRetry = 256

// Growth holds the parameters of one enlargement of the journal file.
type Growth struct {
	Bytes int64
	Step  int64 // the size of one write in bytes; a multiple of the block size
	// Enough is an optional callback that runs after each write. If it returns true, the growth ends early.
	Enough func() bool
}

// Grow enlarges the journal, up to its configured maximum size, and reports whether the journal grew. A full disk
// is not an error, because the journal keeps working at its current size.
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
		// Free the space that was already allocated. If this fails, a file that is longer than the superblock says
		// does no harm.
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

// extend fills [from, to) of the journal with zeroes through a separate file descriptor. On the journal's
// synchronous descriptor, each write would cost a file system commit: three sequential requests instead of one.
// Without direct I/O the synchronous descriptor is used anyway, because cached zeroes would hit a full disk only at
// fsync, whose failure is fatal.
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

// prewrite fills the bytes [from, to) with zeroes, so that later writes change no file metadata. It returns the
// position that it reached.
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
