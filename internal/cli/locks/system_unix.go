//go:build unix

package locks

import (
	"io/fs"
	"os"
	"strconv"
	"syscall"
)

// TryLock locks a file until it is closed, for this process alone or together with others.
// syscall.EWOULDBLOCK: somebody else has it.
func TryLock(f *os.File, alone bool) error {
	how := syscall.LOCK_SH
	if alone {
		how = syscall.LOCK_EX
	}
	return syscall.Flock(int(f.Fd()), how|syscall.LOCK_NB)
}

// inodeOf is the number of a file within its file system.
func inodeOf(info fs.FileInfo) (string, bool) {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return "", false
	}
	return strconv.FormatUint(s.Ino, 10), true
}

// UnixOnly refuses what does not work on Windows.
func UnixOnly(string) error { return nil }
