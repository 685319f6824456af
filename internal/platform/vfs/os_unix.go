//go:build unix

package vfs

import (
	"io/fs"
	"math"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Space implements FS. The result `free` counts only the bytes that an unprivileged process may use.
func (OS) Space(name string) (free, total int64, err error) {
	var s unix.Statfs_t
	err = retryInterrupted(func() error { return unix.Statfs(name, &s) })
	if err != nil {
		return 0, 0, &fs.PathError{Op: "statfs", Path: name, Err: err}
	}
	return int64(s.Bavail) * blockSize(&s), int64(s.Blocks) * blockSize(&s), nil
}

// Withheld returns the bytes that the file system reserves for root. The package-level function Withheld calls this
// method.
func (OS) Withheld(name string) (int64, error) {
	var s unix.Statfs_t
	if err := retryInterrupted(func() error { return unix.Statfs(name, &s) }); err != nil {
		return 0, &fs.PathError{Op: "statfs", Path: name, Err: err}
	}
	return max(0, int64(s.Bfree)-int64(s.Bavail)) * blockSize(&s), nil
}

// Inodes implements the package-level function Inodes.
func (OS) Inodes(name string) (free, total uint64) {
	var s unix.Statfs_t
	if retryInterrupted(func() error { return unix.Statfs(name, &s) }) != nil {
		return 0, 0
	}
	return s.Ffree, s.Files
}

// OpenFiles returns the process's limit on open files, or 0 if the limit is unknown or there is none.
func (OS) OpenFiles() int {
	var l unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &l) != nil || uint64(l.Cur) > math.MaxInt32 {
		return 0
	}
	return int(l.Cur)
}

func lockFile(fd int) error { return unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB) }

func unlockFile(fd int) error { return unix.Flock(fd, unix.LOCK_UN) }

func readAt(fd int, p []byte, off int64) (int, error) { return unix.Pread(fd, p, off) }

func sameDevice(a, b os.FileInfo) bool {
	x, ok1 := a.Sys().(*syscall.Stat_t)
	y, ok2 := b.Sys().(*syscall.Stat_t)
	return ok1 && ok2 && x.Dev == y.Dev
}

func ownerOf(info os.FileInfo) (owner, group uint32, known bool) {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, 0, false
	}
	return s.Uid, s.Gid, true
}

func deviceOf(info os.FileInfo) uint64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return uint64(s.Dev) //nolint:unconvert // it is an int32 on macOS
	}
	return 0
}

func inodeOf(info os.FileInfo) uint64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return s.Ino
	}
	return 0
}

func hasNoLinks(info os.FileInfo) bool {
	s, ok := info.Sys().(*syscall.Stat_t)
	return ok && s.Nlink == 0
}
