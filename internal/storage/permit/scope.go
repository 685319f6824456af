package permit

import (
	"errors"
	"io"
	"log/slog"
	"sync"

	"holdfast/internal/platform/vfs"
)

// ErrClosed is returned for any use of a Scope or its permits after the Scope has ended.
var ErrClosed = errors.New("log is closed")

// Scope is the view of the file system for one open log or data directory. After End, every operation on a path
// except Space returns ErrClosed, while open files stay usable. Without this, a compaction round that resumes after
// its topic was deleted could create, overwrite or remove files of the next topic with that name. Scope is safe for
// concurrent use.
type Scope struct {
	fsys vfs.FS
	log  *slog.Logger

	mu struct {
		sync.Mutex
		busy  int // the number of file system calls in progress
		ended bool
		idle  chan struct{} // closed when the last call returns; nil unless End has had to wait
	}
}

// NewScope returns an open Scope on fsys. If `log` is nil, the removals that it permits are not logged.
func NewScope(fsys vfs.FS, log *slog.Logger) *Scope { return &Scope{fsys: fsys, log: log} }

// End invalidates the scope and its permits, and waits for the calls in progress. It may be called more than once.
func (s *Scope) End() {
	s.mu.Lock()
	s.mu.ended = true
	if s.mu.busy > 0 && s.mu.idle == nil {
		s.mu.idle = make(chan struct{})
	}
	idle := s.mu.idle
	s.mu.Unlock()
	if idle != nil {
		<-idle
	}
}

func (s *Scope) enter() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.ended {
		return ErrClosed
	}
	s.mu.busy++
	return nil
}

func (s *Scope) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.busy--
	if s.mu.busy == 0 && s.mu.idle != nil {
		close(s.mu.idle)
	}
}

func within[T any](s *Scope, call func(vfs.FS) (T, error)) (result T, err error) {
	if err := s.enter(); err != nil {
		return result, err
	}
	defer s.leave()
	return call(s.fsys)
}

func (s *Scope) do(call func(vfs.FS) error) error {
	_, err := within(s, func(fsys vfs.FS) (struct{}, error) { return struct{}{}, call(fsys) })
	return err
}

// OpenFile implements vfs.FS.
func (s *Scope) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	return within(s, func(fsys vfs.FS) (vfs.File, error) { return fsys.OpenFile(name, flag) })
}

// ReadSmall implements vfs.SmallReader.
func (s *Scope) ReadSmall(name string, maxBytes int64) ([]byte, error) {
	return within(s, func(fsys vfs.FS) ([]byte, error) { return vfs.ReadSmall(fsys, name, maxBytes) })
}

// Remove implements vfs.FS.
func (s *Scope) Remove(name string) error {
	return s.do(func(fsys vfs.FS) error { return fsys.Remove(name) })
}

// RemoveAll implements vfs.FS.
func (s *Scope) RemoveAll(name string) error {
	return s.do(func(fsys vfs.FS) error { return fsys.RemoveAll(name) })
}

// Rename implements vfs.FS.
func (s *Scope) Rename(oldName, newName string) error {
	return s.do(func(fsys vfs.FS) error { return fsys.Rename(oldName, newName) })
}

// MkdirAll implements vfs.FS.
func (s *Scope) MkdirAll(name string) error {
	return s.do(func(fsys vfs.FS) error { return fsys.MkdirAll(name) })
}

// ReadDir implements vfs.FS.
func (s *Scope) ReadDir(name string) ([]vfs.DirEntry, error) {
	return within(s, func(fsys vfs.FS) ([]vfs.DirEntry, error) { return fsys.ReadDir(name) })
}

// Stat implements vfs.FS.
func (s *Scope) Stat(name string) (vfs.Info, error) {
	return within(s, func(fsys vfs.FS) (vfs.Info, error) { return fsys.Stat(name) })
}

// SyncDir implements vfs.FS.
func (s *Scope) SyncDir(name string) error {
	return s.do(func(fsys vfs.FS) error { return fsys.SyncDir(name) })
}

// Lock implements vfs.FS.
func (s *Scope) Lock(name string) (io.Closer, error) {
	return within(s, func(fsys vfs.FS) (io.Closer, error) { return fsys.Lock(name) })
}

// Space implements vfs.FS.
func (s *Scope) Space(name string) (free, total int64, err error) { return s.fsys.Space(name) }
