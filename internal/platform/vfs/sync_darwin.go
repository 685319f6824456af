package vfs

import (
	"errors"

	"golang.org/x/sys/unix"
)

// syncData syncs a file as os.File.Sync does on macOS. It uses F_FULLFSYNC, because fsync leaves the data in the
// drive's cache. Network file systems support only fsync, which is the fallback.
func syncData(fd int) error {
	_, err := unix.FcntlInt(uintptr(fd), unix.F_FULLFSYNC, 0)
	if errors.Is(err, unix.ENOTSUP) {
		return unix.Fsync(fd)
	}
	return err
}
