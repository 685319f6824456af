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

// A segment file may be deleted by hand while the broker is running. The kernel keeps an open file until it is
// closed, so the bytes of an open segment can be written back. Other segments must be repaired from another
// replica.

// Vanished returns the segments whose files are missing from the log directory. The segments are retained, and
// PutBack releases them. Only the directory listing is read. If the whole directory is missing, the log may be
// about to be deleted, so no segment is returned.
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

// PutBack recreates the segment files that Vanished found missing. If a file was not open, its records are lost on
// this replica: the new file only has the right size, is never served, and a *CorruptionError in `lost` says what
// needs repair. The active segment is skipped, and must be rolled first.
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

// putBack recreates the file of one segment, and reports whether the records could be copied from the open
// descriptor. The caller must hold the log's turn lock, so that no other goroutine closes that descriptor.
func (l *Log) putBack(s *Segment) (whole bool, err error) {
	l.mu.Lock()
	size := s.size
	l.mu.Unlock()
	s.Retain() // prevents an idle read-only descriptor from being closed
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
	defer s.revokeAll() // earlier verification applied to the old file
	return whole, s.switchFile()
}

// switchFile makes the segment use the new file that now has its name. Current readers keep the old descriptor.
func (s *Segment) switchFile() error {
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
