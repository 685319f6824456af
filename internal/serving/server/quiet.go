package server

import (
	"crypto/tls"
	"net"
	"syscall"
)

// socket tells how much has come on a connection and is not read yet.
type socket struct {
	raw     syscall.RawConn
	ask     func(fd uintptr) bool
	waiting bool
}

// newSocket is nil where there is no socket: then nothing waits unseen.
func newSocket(nc net.Conn) *socket {
	tcp, ok := nc.(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil
	}
	s := &socket{raw: raw}
	s.ask = func(fd uintptr) bool {
		s.waiting = hasInput(int(fd))
		return true
	}
	return s
}

// isQuiet reports whether nothing more has come from the client than what is being
// handled. The reader asks.
func (c *conn) isQuiet() bool {
	if c.decrypter.isAhead() {
		return false
	}
	if c.start != c.end || c.socket != nil && (c.socket.raw.Read(c.socket.ask) != nil || c.socket.waiting) {
		return false
	}
	if t, ok := c.stream.(*tls.Conn); ok {
		return c.isDecrypted(t)
	}
	return c.stream == c.nc
}

// isDecrypted reports whether TLS keeps nothing that it has read already. What it keeps goes to the
// connection's buffer, behind the request that is being handled.
func (c *conn) isDecrypted(t *tls.Conn) bool {
	below, ok := t.NetConn().(*handshake)
	if !ok || c.end == len(c.buf) {
		return false
	}
	below.reads = readBuffered
	n, err := t.Read(c.buf[c.end:])
	below.reads = readBlocking
	c.end += n
	return n == 0 && err == errWouldBlock
}

// hasInput reports whether something has come that nobody has read from the system yet.
// It looks past the deadline for reading.
func (c *conn) hasInput() (waiting bool) {
	if c.socket != nil && tellsInput {
		_ = c.socket.raw.Control(func(fd uintptr) { waiting = hasInput(int(fd)) })
	}
	return waiting
}
