package server

import "golang.org/x/sys/unix"

// tellsInput: hasInput knows.
const tellsInput = true

func hasInput(fd int) bool {
	n, err := unix.IoctlGetInt(fd, unix.TIOCINQ)
	return n > 0 || err != nil
}
