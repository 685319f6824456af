//go:build unix

package vnet

import (
	"net"
	"syscall"
)

// tryWriteTCP makes one system call, which does not wait because Go's sockets are non-blocking.
func tryWriteTCP(c *net.TCPConn, p []byte) (n int) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Write(func(fd uintptr) bool {
		n, _ = syscall.Write(int(fd), p)
		return true
	})
	return max(n, 0) // The call returns -1 with an error.
}
