package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/logfile"
)

// Somebody may delete the file of a segment under a running broker. What is open the system
// keeps until it is closed, so that its bytes can be put back; the rest another replica has.

// Vanished are the segments whose files are not in the directory any more, held: PutBack lets
// them go. It reads the directory, and no file. Where that is gone as a whole the log may be
// about to be deleted, and none is listed.
func (l *Log) Vanished() ([]*Segment, error) {
	l.mu.Lock()
	segments, closed := l.mu.segments, l.mu.closed
	l.mu.Unlock()
	if closed {
		return nil, nil
	}
	entries, err := l.fsys.ReadDir(l.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list log %s: %w", l.dir, err)
	}
	there := make(map[string]bool, len(entries))
	for _, e := range entries {
		there[e.Name] = true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var gone []*Segment
	for _, s := range segments {
		if s.size > 0 && !there[path.Base(s.name)] && slices.Contains(l.mu.segments, s) {
			s.Retain()
			gone = append(gone, s)
		}
	}
	return gone, nil
}

// PutBack makes the files anew that Vanished has found missing. Where one was not open, its
// records are lost here: the file then has its size, nobody reads from it, and a
// *CorruptionError for each says what has to be mended. The segment that is being written is
// left out: it has to be closed first.
func (l *Log) PutBack(gone []*Segment) (lost []*CorruptionError, err error) {
	defer func() {
		for _, s := range gone {
			s.Release()
		}
	}()
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return nil, err
	}
	for _, s := range gone {
		l.mu.Lock()
		ours := slices.Contains(l.mu.segments, s) && s.closed
		l.mu.Unlock()
		if _, err := l.fsys.Stat(s.name); !ours || !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		whole, err := l.putBack(s)
		if err != nil {
			return lost, fmt.Errorf("put segment %s back: %w", s.name, err)
		}
		if !whole {
			cause := fmt.Errorf("the file was deleted: %w", logfile.ErrMissing)
			lost = append(lost, &CorruptionError{File: s.name, Position: 0, Offset: s.base, Cause: cause})
		}
	}
	return lost, nil
}

// putBack reports whether the records are in the new file. The caller has the turn: nobody
// else closes the old one.
func (l *Log) putBack(s *Segment) (whole bool, err error) {
	l.mu.Lock()
	size := s.size
	l.mu.Unlock()
	s.Retain() // or a spare file could be closed
	defer s.Release()
	s.handle.Lock()
	whole = s.handle.file != nil
	s.handle.Unlock()
	name := s.name + logfile.SuffixTmp
	err = changeFile(l.fsys, name, func(f vfs.File) error {
		if err := f.Truncate(size); err != nil || !whole {
			return err
		}
		return copyBytes(f, s, 0, size)
	})
	if err == nil {
		err = l.fsys.Rename(name, s.name)
	}
	if err == nil {
		err = l.fsys.SyncDir(l.dir)
	}
	if err != nil {
		return false, err
	}
	defer s.revokeAll() // it was in the old file
	return whole, s.moveOver()
}

// moveOver has the segment use the file that has its name now. Who reads from the one before
// keeps it.
func (s *Segment) moveOver() error {
	h := &s.handle
	h.Lock()
	if h.writable {
		h.writable = false
		h.Unlock()
		return s.reopenForWriting()
	}
	old := h.file
	s.countLocked(uncounted)
	if h.file = nil; old != nil && (h.users > 0 || s.holders.Load() > 0) {
		h.superseded = append(h.superseded, old)
		old = nil
	}
	h.Unlock()
	if old == nil {
		return nil
	}
	return old.Close()
}
