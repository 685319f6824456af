package log

import (
	"errors"
	"fmt"
	"sync"
)

// One sync of a gigabyte in page-cache mode keeps a volume of 125 MB/s for 8 s. Every other write stands behind it,
// and nobody can tell that disk from one that hangs. So the disk gets at most pieceBytes of a segment at once. Where
// hundreds of segments share one sync, each leaves it at most sharedBytes.
const (
	pieceBytes  = 8 << 20
	sharedBytes = 1 << 20
)

// dirtyRange covers what was written to a file and not handed to the disk. It is a hint: nothing durable rests on it.
type dirtyRange struct {
	mu       sync.Mutex
	from, to int64
}

func (d *dirtyRange) add(off, n int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.from == d.to {
		d.from, d.to = off, off
	}
	d.from, d.to = min(d.from, off), max(d.to, off+n)
}

func (d *dirtyRange) bytes() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.to - d.from
}

// take removes up to most bytes from its beginning.
func (d *dirtyRange) take(most int64) (off, n int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	off, n = d.from, min(most, d.to-d.from)
	d.from += n
	return off, n
}

// writePieces comes before a sync, and leaves it about so many bytes. It follows a writer only as long as it gains on it.
func (s *Segment) writePieces(dirty *dirtyRange, leave int64) error {
	defer func() { dirty.take(dirty.bytes()) }()
	if dirty.bytes() <= leave {
		return nil
	}
	// A descriptor hears of an error once. On the segment's own, a sync beside this one would miss it and acknowledge.
	f, err := s.fsys.OpenFile(s.name, 0)
	if err != nil {
		return nil // deleted, or no descriptor is left: the sync does it all
	}
	defer f.Close()
	for {
		before := dirty.bytes()
		for left := before; left > leave; left -= pieceBytes {
			off, n := dirty.take(pieceBytes)
			if n == 0 {
				break
			}
			if err := f.Writeback(off, n); errors.Is(err, errors.ErrUnsupported) {
				return nil
			} else if err != nil {
				return s.fail(fmt.Errorf("write segment %s to the disk: %w", s.name, err))
			}
			if s.pieces != nil {
				s.pieces.Add(1)
			}
		}
		if after := dirty.bytes(); after <= leave || after > before/4*3 {
			return nil
		}
	}
}

// WritePieces has the disk write most of what a log has in the page cache, before a sync of the whole file system.
// Errors are those of Segment.SyncData.
func (l *Log) WritePieces() error {
	for _, s := range l.unsealed() {
		s.handle.Lock()
		f, _ := s.handle.file.(*lazyFile)
		s.handle.Unlock()
		if f == nil {
			continue
		}
		if err := s.writePieces(&f.dirty, sharedBytes); err != nil {
			return err
		}
	}
	return nil
}

// BeginSync lets the disk begin with what the next SyncData has to write. It promises nothing, and may wait for the disk.
func (s *Segment) BeginSync() {
	f, err := s.open()
	if err != nil {
		return
	}
	defer s.done()
	if lazy, ok := f.(*lazyFile); ok && lazy.flush() == nil {
		if off, n := lazy.dirty.take(sharedBytes); n > 0 {
			f.StartWriteback(off, n)
		}
	}
}
