package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// A segment file may be deleted by hand while the broker is running. The kernel keeps an open file until it is
// closed, so the bytes of an open segment can be written back. Other segments must be repaired from another
// replica.

// Vanished returns the segments whose files are missing from the log directory. The segments are retained, and
// PutBack releases them. Only the directory listing is read. If the whole directory is missing, the log may be
// about to be deleted, so no segment is returned. The result lacksOthers is true if RestoreSmallFiles should be called.
func (l *Log) Vanished() (gone []*Segment, lacksOthers bool, err error) {
	l.mu.Lock()
	segments, closed := l.mu.segments, l.mu.closed
	l.mu.Unlock()
	if closed {
		return nil, false, nil
	}
	files, err := newListing(l.fsys, l.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, true, nil
	}
	if err != nil {
		return nil, false, err
	}
	lacksOthers = slices.ContainsFunc(l.likelySmallFiles(), files.lacks)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range segments {
		if s.size > 0 && files.lacks(s.name) && slices.Contains(l.mu.segments, s) {
			s.Retain()
			gone = append(gone, s)
		}
	}
	return gone, lacksOthers, nil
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

// RestoreSmallFiles writes the deleted files that describe the log as a whole again, and returns their names. The note
// of the last checkpoint and the leader epochs follow with the next checkpoint. The error wraps ErrDirectoryGone if
// the log is open and has no directory.
func (l *Log) RestoreSmallFiles() (deleted []string, err error) {
	l.takeTurn()
	defer l.endTurn()
	if l.usable() != nil {
		return nil, nil
	}
	isDeleted := func(name string) bool {
		_, statErr := l.fsys.Stat(path.Join(l.dir, name))
		return errors.Is(statErr, fs.ErrNotExist)
	}
	if isDeleted("") {
		return nil, fmt.Errorf("%s: %w", l.dir, ErrDirectoryGone)
	}
	restore := func(name string, isNeeded bool, content []byte) {
		if err == nil && isNeeded && isDeleted(name) {
			deleted = append(deleted, name)
			err = vfs.WriteFile(l.fsys, path.Join(l.dir, name), content)
		}
	}
	id, bounds := l.disk.identity, l.disk.bounds
	restore(logfile.NameBounds, bounds.Start > 0 || bounds.Cut != kafka.NoOffset, bounds.Encode(l.key))
	restore(logfile.NameManifest, id.Replaced, l.disk.manifest.Encode(l.key))
	restore(logfile.NameLedger, id.Compacted, logfile.EncodeLedger(l.Ledger(), l.key))
	restore(logfile.NamePartition, true, logfile.PartitionMetadata(l.key.TopicID))
	restore(logfile.NameIdentity, true, id.Encode())
	if isDeleted(logfile.NameState) {
		deleted = append(deleted, logfile.NameState)
		l.disk.pointSaved = false
		l.changed()
	}
	if len(l.disk.epochsStored) > 0 && isDeleted(logfile.NameEpochs) {
		l.disk.epochsUnsure = true
		l.changed()
	}
	if err != nil {
		return deleted, l.broken(err)
	}
	return deleted, nil
}

// likelySmallFiles returns the files that RestoreSmallFiles expects, as far as that is known without the turn.
// Taking the turn would undo a prepared checkpoint.
func (l *Log) likelySmallFiles() []string {
	names := []string{logfile.NameIdentity, logfile.NamePartition, logfile.NameState}
	if l.Start() > 0 {
		names = append(names, logfile.NameBounds)
	}
	if l.End() > l.Start() {
		names = append(names, logfile.NameEpochs)
	}
	if l.cleaning.Load() != nil {
		names = append(names, logfile.NameManifest, logfile.NameLedger)
	}
	return names
}
