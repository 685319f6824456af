package server

import (
	"net"

	"holdfast/internal/serving/api"
)

// consoleConn is a connection on which the web console acts for a browser. Its remote address is the browser's, so
// that ACLs, quotas and connection limits apply to that address. Its local address is a placeholder, so that the
// client never counts as local to this machine.
type consoleConn struct {
	net.Conn
	from net.Addr
}

// RemoteAddr implements net.Conn.
func (g consoleConn) RemoteAddr() net.Addr { return g.from }

// LocalAddr implements net.Conn.
func (consoleConn) LocalAddr() net.Addr { return &net.UnixAddr{Net: "console", Name: "console"} }

// ServeConsoleUser serves nc as a client connection that is already authenticated as the console user, and returns
// when the connection closes. Metadata responses contain the brokers' addresses for the given listener.
func (s *Server) ServeConsoleUser(nc net.Conn, listener string, g api.ConsoleUser) {
	s.mu.Lock()
	welcome := !s.mu.stopping && g.IsUser()
	if welcome {
		s.group.Add(1)
	}
	s.mu.Unlock()
	if !welcome {
		_ = nc.Close() // The console notices the close on its next read.
		return
	}
	defer s.group.Done()
	if c := s.admit(consoleConn{nc, net.TCPAddrFromAddrPort(g.From)}, &Listener{Name: listener, guest: g}); c != nil {
		c.serve()
	}
}

// handOver passes a broker's connection on to a console user or to push replication, if the last request asked for
// that. It then blocks until the connection ends, and returns true. A console user inherits none of the broker's
// authentication.
func (c *conn) handOver() bool {
	guest, heir := c.api.TakeConsoleUser(), c.api.NextOwner()
	if guest == nil && heir == nil {
		return false
	}
	c.awaitQuiet()
	switch {
	// Unread data is a protocol violation, because the peer must wait for the response before it sends more.
	case c.start != c.end:
	case guest != nil:
		c.s.ServeConsoleUser(c.stream, c.listener.Name, *guest)
	default:
		heir(c.stream)
	}
	return true
}
