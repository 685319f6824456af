package vnet

import "net"

// TryWrite writes as much of p as nc takes without waiting, and returns how much that was. It reports no errors, because
// the caller's Write of the rest meets them again. No other write to nc may be under way.
//
// Only a connection in memory and TCP on Unix take anything. A wrapper takes nothing, because its Write may wait.
func TryWrite(nc net.Conn, p []byte) int {
	switch c := nc.(type) {
	case *memConn:
		return c.tryWrite(p)
	case *net.TCPConn:
		return tryWriteTCP(c, p)
	}
	return 0
}

// tryWrite sends at most one segment.
func (c *memConn) tryWrite(p []byte) int {
	if c.isClosed() {
		return 0
	}
	c.m.wakeOrphan(c)
	if c.in.refusal() != nil || c.writeDeadline.expired() != nil {
		return 0
	}
	n, _, _ := c.out.put(p)
	return n
}
