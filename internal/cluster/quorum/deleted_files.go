package quorum

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// Somebody may delete metadata files while the member runs. The member has its vote, its snapshot and every later entry
// in memory, and writes them again.
//
// The vote comes first, with the end of the entries. A start after a power cut therefore finds everything, or refuses as
// it would have without the rewrite. A new log is built under draftLogName, and gets readyLogName when it is durable.
// Only then is the old log removed, and a start finishes that replacement.
const (
	draftLogName = LogDirectory + ".tmp"
	readyLogName = LogDirectory + ".new"
)

// RestoreFiles writes the metadata files again that were deleted, and returns their names. After an error the caller
// may try again, unless the quorum has stopped.
func (q *Quorum) RestoreFiles(ctx context.Context) (deleted []string, err error) {
	if callErr := q.call(ctx, func(c *core) { deleted, err = c.restoreFiles() }); callErr != nil {
		return nil, callErr
	}
	return deleted, err
}

// Abort stops the quorum with an error. The member writes nothing more.
func (q *Quorum) Abort(ctx context.Context, cause error) {
	_ = q.call(ctx, func(c *core) { c.failed = cause }) // An error means that the quorum is ending anyway.
}

// ownsDir reports whether the path of the data directory still leads to this member's files.
func (c *core) ownsDir() bool { return c.o.CheckDir == nil || c.o.CheckDir() == nil }

// restoreAtEnd restores deleted files when the loop has ended with the error `cause`. A deleted file may be that cause.
func (c *core) restoreAtEnd(cause error) error {
	if cause != nil && !errors.Is(cause, fs.ErrNotExist) {
		return nil
	}
	if written := c.snapshotWritten(); written != nil {
		<-written
	}
	deleted, err := c.restoreFiles()
	if len(deleted) > 0 {
		c.o.Log.Error("somebody has deleted metadata files: writing them again before the stop", "files", deleted, "error", err)
	}
	return err
}

// restoreFiles is RestoreFiles. It sets c.failed after an error that leaves memory and disk in doubt.
func (c *core) restoreFiles() (deleted []string, err error) {
	if !c.ownsDir() || c.isWritingSnapshot() {
		return nil, nil
	}
	s := c.store
	state, isListed := listNames(s.fsys, s.dir)
	if !isListed {
		return nil, nil
	}
	if s.reserve.file != nil && !slices.Contains(state, reserveName) {
		_ = s.reserve.close() // It holds no data, and a later tick creates it again.
	}
	if len(c.memory.of) > 0 && !slices.Contains(state, memoryName) {
		c.memory.unsaved = true
	}
	lacksVote, lacksSnapshot, ofLog := !slices.Contains(state, voteName), s.lacksSnapshot(state), s.deletedLogFiles()
	if lacksVote {
		deleted = append(deleted, s.voteName())
	}
	if lacksSnapshot {
		deleted = append(deleted, path.Join(s.dir, snapshotName(s.snapIndex, s.snapTerm)))
	}
	deleted = append(deleted, ofLog...)
	if len(deleted) == 0 {
		return nil, nil
	}
	err = s.restoreVote(lacksVote)
	if err == nil && lacksSnapshot {
		err = s.writeSnapshot(snapshot{index: s.snapIndex, term: s.snapTerm}, s.snapBytes)
	}
	if err == nil && len(ofLog) > 0 {
		err = s.rewriteLog()
	}
	if errors.Is(err, errHalfRestored) || vfs.WriteFailed(err) {
		c.failed = fmt.Errorf("write deleted metadata files again: %w", err)
	}
	return deleted, err
}

// errHalfRestored marks a failure after which the member's open files are not those that the next start reads.
var errHalfRestored = errors.New("restart the broker to finish")

func (c *core) isWritingSnapshot() bool {
	select {
	case <-c.snapshotWritten():
		return false
	default:
		return c.store.checkpoint != nil
	}
}

// listNames lists a directory. A missing directory counts as empty.
func listNames(fsys vfs.FS, dir string) (names []string, isListed bool) {
	entries, err := fsys.ReadDir(dir)
	for _, e := range entries {
		names = append(names, e.Name)
	}
	return names, err == nil || errors.Is(err, fs.ErrNotExist)
}

// lacksSnapshot reports whether the files include neither the snapshot in memory nor a newer one.
func (s *storage) lacksSnapshot(files []string) bool {
	return s.snapIndex > 0 && !slices.ContainsFunc(files, func(name string) bool {
		index, isSnapshot := parseSnapshotName(name)
		return isSnapshot && index >= s.snapIndex
	})
}

// deletedLogFiles returns the missing files of the log, except those that a start rebuilds.
func (s *storage) deletedLogFiles() (deleted []string) {
	dir := s.disk.l.Dir()
	files, isListed := listNames(s.fsys, dir)
	if !isListed || uint64(s.durable) <= s.snapIndex { // In the second case a start replaces the log, see remake.
		return nil
	}
	for _, name := range []string{logfile.NameIdentity, logfile.NameBounds, logfile.NameState} {
		if !slices.Contains(files, name) {
			deleted = append(deleted, path.Join(dir, name))
		}
	}
	segments, _, _ := s.disk.l.Vanished() // After an error, the next check looks again.
	for _, segment := range segments {
		deleted = append(deleted, segment.Name())
		segment.Release()
	}
	return deleted
}

// restoreVote makes the vote and the end of the entries durable, in a new file if the old one is deleted.
func (s *storage) restoreVote(isDeleted bool) error {
	if err := s.saveWitness(); err != nil {
		return fmt.Errorf("%w; %w", err, errHalfRestored)
	}
	if !isDeleted {
		return nil
	}
	if err := s.fsys.MkdirAll(s.dir); err != nil {
		return err
	}
	if err := s.fsys.SyncDir(path.Dir(s.dir)); err != nil {
		return err
	}
	var file *voteFile
	err := vfs.WriteFile(s.fsys, s.voteName(), s.vote.last.encode())
	if err == nil {
		file, err = openVote(s.fsys, s.voteName())
	}
	if err != nil {
		if _, statErr := s.fsys.Stat(s.voteName()); errors.Is(statErr, fs.ErrNotExist) {
			return err
		}
		return fmt.Errorf("%w; %w", err, errHalfRestored) // The new file would miss the next vote.
	}
	_ = s.vote.file.Close() // The file is deleted.
	s.vote = file
	return nil
}

// rewriteLog replaces the log by a new one with the entries in memory, committed or not.
func (s *storage) rewriteLog() error {
	dataDir := path.Dir(s.dir)
	draft := path.Join(dataDir, draftLogName)
	if err := s.writeDraft(draft); err != nil {
		return errors.Join(err, s.fsys.RemoveAll(draft))
	}
	if err := s.fsys.Rename(draft, path.Join(dataDir, readyLogName)); err != nil {
		return errors.Join(err, s.fsys.RemoveAll(draft))
	}
	options := logOptions(s.fsys, s.disk.clock, s.disk.l.Dir())
	s.disk.l.Discard()
	var l *log.Log
	err := finishRewrite(s.fsys, dataDir)
	if err == nil {
		l, _, err = log.Open(options, log.Replay{RecoveryPoint: s.durable})
	}
	if err != nil {
		return fmt.Errorf("%w; %w", err, errHalfRestored)
	}
	s.disk.l = l
	return nil
}

// writeDraft writes the entries in memory to a new, durable log in dir.
func (s *storage) writeDraft(dir string) error {
	if err := s.fsys.RemoveAll(dir); err != nil {
		return err
	}
	l, err := log.Create(logOptions(s.fsys, s.disk.clock, dir))
	if err != nil {
		return err
	}
	err = l.TruncatePrefix(kafka.Offset(s.first))
	if err == nil {
		_, err = (&entryLog{l: l, clock: s.disk.clock}).append(s.entries)
	}
	return errors.Join(err, l.Close())
}

// finishRewrite puts a completely rewritten log, if there is one, in the place of the metadata log.
func finishRewrite(fsys vfs.FS, dataDir string) error {
	ready, place := path.Join(dataDir, readyLogName), path.Join(dataDir, LogDirectory)
	_, err := fsys.Stat(ready)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := fsys.SyncDir(dataDir); err != nil {
		return err
	}
	if err := fsys.RemoveAll(place); err != nil {
		return err
	}
	if err := fsys.Rename(ready, place); err != nil {
		return err
	}
	return fsys.SyncDir(dataDir)
}
