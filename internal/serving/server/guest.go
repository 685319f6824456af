package server

import (
	"net"

	"holdfast/internal/serving/api"
)

// guestConn is a connection on which a console speaks for a browser. It seems to come from the browser, so that rules,
// quotas and limits count that address, and to lead to no address, so that it is never one within this machine.
type guestConn struct {
	net.Conn
	from net.Addr
}

// RemoteAddr implements net.Conn.
func (g guestConn) RemoteAddr() net.Addr { return g.from }

// LocalAddr implements net.Conn.
func (guestConn) LocalAddr() net.Addr { return &net.UnixAddr{Net: "console", Name: "console"} }

// ServeGuest serves nc as a client's connection on which the guest has logged in, and returns when it has ended.
// Brokers are named to it by their addresses on the listener.
func (s *Server) ServeGuest(nc net.Conn, listener string, g api.Guest) {
	s.mu.Lock()
	welcome := !s.mu.stopping && g.IsUser()
	if welcome {
		s.group.Add(1)
	}
	s.mu.Unlock()
	if !welcome {
		_ = nc.Close() // the console learns it by its read
		return
	}
	defer s.group.Done()
	if c := s.admit(guestConn{nc, net.TCPAddrFromAddrPort(g.From)}, &Listener{Name: listener, guest: g.Principal}); c != nil {
		c.serve()
	}
}

// handOver gives a broker's connection away if its last request has asked for that, and then returns true when it has ended.
// Nothing of what the broker had proved goes to a guest.
func (c *conn) handOver() bool {
	guest, heir := c.api.TakeGuest(), c.api.Heir()
	if guest == nil && heir == nil {
		return false
	}
	c.awaitQuiet()
	switch {
	case c.start != c.end: // the other side waits for the answer before it says more
	case guest != nil:
		c.s.ServeGuest(c.stream, c.listener.Name, *guest)
	default:
		heir(c.stream)
	}
	return true
}
