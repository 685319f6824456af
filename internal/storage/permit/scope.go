package permit

import (
	"errors"
	"io"
	"log/slog"
	"sync"

	"holdfast/internal/platform/vfs"
)

// ErrClosed refuses what comes after the end of a scope.
var ErrClosed = errors.New("log is closed")

// Scope is the file system as one open log or data directory has it. After End every use of a path is ErrClosed,
// while files that are open stay so. A round of compaction may wake minutes after its topic was deleted, and would
// create, overwrite and remove the files of the next topic of that name. It is safe for concurrent use.
type Scope struct {
	fsys vfs.FS
	log  *slog.Logger

	mu struct {
		sync.Mutex
		busy  int // calls that are under way
		ended bool
		idle  chan struct{} // closed when the last of them is over; nil: End does not wait
	}
}

// NewScope begins a scope. Without a logger its permits leave no line.
func NewScope(fsys vfs.FS, log *slog.Logger) *Scope { return &Scope{fsys: fsys, log: log} }

// End ends the scope and its permits, and waits for the calls that are under way. It may be called again.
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
