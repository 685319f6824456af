package vfs

import (
	"bytes"

	"golang.org/x/sys/unix"
)

// readSmall reads a file that is smaller than BlockSize. It returns false for a larger file and after any error.
func readSmall(name string) (content []byte, ok bool) {
	fd, err := unix.Open(name, unix.O_RDONLY|unix.O_CLOEXEC|unix.O_NOATIME, 0)
	if err != nil {
		return nil, false
	}
	defer func() { _ = unix.Close(fd) }() // A close error does not matter for a read-only file.
	var block [BlockSize]byte
	for size := 0; size < len(block); {
		n, err := unix.Read(fd, block[size:])
		if err != nil {
			return nil, false
		}
		if n == 0 {
			return bytes.Clone(block[:size]), true
		}
		size += n
	}
	return nil, false
}
