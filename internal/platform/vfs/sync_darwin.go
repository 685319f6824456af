package vfs

import (
	"errors"

	"golang.org/x/sys/unix"
)

// syncData does what os.File.Sync does here: fsync leaves the bytes in the cache of the drive, and
// F_FULLFSYNC empties it. Network file systems have only the first.
func syncData(fd int) error {
	_, err := unix.FcntlInt(uintptr(fd), unix.F_FULLFSYNC, 0)
	if errors.Is(err, unix.ENOTSUP) {
		return unix.Fsync(fd)
	}
	return err
}
