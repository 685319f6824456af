package vnet

import (
	"net"

	"golang.org/x/sys/unix"
)

func hasHungUp(c *net.TCPConn) (ended bool) {
	raw, err := c.SyscallConn()
	if err != nil {
		return true
	}
	err = raw.Control(func(fd uintptr) {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
		ended = err == nil && n > 0
	})
	return ended || err != nil
}
