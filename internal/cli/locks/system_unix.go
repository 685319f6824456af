//go:build unix

package locks

import (
	"io/fs"
	"os"
	"strconv"
	"syscall"
)

// TryLock locks a file without blocking, until the file is closed. The lock is exclusive if `alone` is set, and
// shared otherwise. It returns syscall.EWOULDBLOCK if a conflicting lock is held.
func TryLock(f *os.File, alone bool) error {
	how := syscall.LOCK_SH
	if alone {
		how = syscall.LOCK_EX
	}
	return syscall.Flock(int(f.Fd()), how|syscall.LOCK_NB)
}

// inodeOf returns a file's inode number as text, and whether it is available.
func inodeOf(info fs.FileInfo) (string, bool) {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return "", false
	}
	return strconv.FormatUint(s.Ino, 10), true
}

// UnixOnly returns an error for features that do not work on Windows. On Unix it always returns nil.
func UnixOnly(string) error { return nil }
