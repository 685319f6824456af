package log

import (
	"errors"
	"fmt"
	"sync"
)

// Dirty data is written back in pieces of at most pieceBytes before an fsync. A single fsync of a gigabyte would
// occupy a 125 MB/s volume for 8 s, block every other write, and look like a hung disk. When hundreds of segments
// share one sync, each leaves at most sharedBytes for that sync.
const (
	pieceBytes  = 8 << 20
	sharedBytes = 1 << 20
)

// dirtyRange covers the bytes of a file that were written to the page cache but not yet written back. The range is
// only a hint, and durability never depends on it.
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

// take removes up to `most` bytes from the start of the range, and returns their position and length.
func (d *dirtyRange) take(most int64) (off, n int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	off, n = d.from, min(most, d.to-d.from)
	d.from += n
	return off, n
}

// writePieces writes dirty data back in pieces until about `leave` bytes remain for the fsync that follows. It
// stops early if concurrent appends add dirty data almost as fast.
func (s *Segment) writePieces(dirty *dirtyRange, leave int64) error {
	defer func() { dirty.take(dirty.bytes()) }()
	if dirty.bytes() <= leave {
		return nil
	}
	// Use a separate descriptor, because each descriptor reports a write error only once. On the segment's own
	// descriptor, a concurrent fsync could miss the error and acknowledge lost records.
	f, err := s.fsys.OpenFile(s.name, 0)
	if err != nil {
		return nil // the file was deleted or no descriptor is free, so the fsync writes everything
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
			s.notePiece()
		}
		if after := dirty.bytes(); after <= leave || after > before/4*3 {
			return nil
		}
	}
}

// notePiece counts a piece that the disk has written, which shows that the disk does not hang.
func (s *Segment) notePiece() {
	if s.pieces != nil {
		s.pieces.Add(1)
	}
}

// WritePieces writes back most of the log's dirty data, in preparation for a sync of the whole file system. It
// returns the same errors as Segment.SyncData.
func (l *Log) WritePieces() error {
	for _, s := range l.unsealed() {
		f := s.unsyncedFile()
		if f == nil {
			continue
		}
		if err := s.writePieces(&f.dirty, sharedBytes); err != nil {
			return err
		}
	}
	return nil
}

// BeginSync starts writeback of data that the next SyncData must write. It guarantees nothing about durability, and
// may block on disk I/O. Direct writes are left to the syncs, which run side by side.
func (s *Segment) BeginSync() {
	f, err := s.open()
	if err != nil {
		return
	}
	defer s.done()
	if lazy, ok := f.(*lazyFile); ok && lazy.flushTail() == nil {
		if off, n := lazy.dirty.take(sharedBytes); n > 0 {
			f.StartWriteback(off, n)
		}
	}
}
