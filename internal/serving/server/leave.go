package server

import (
	"io"
	"time"
)

const (
	// goodbyeMax is how long a client may take to let the end of TLS in.
	goodbyeMax = time.Second
	// leaveMax is how long a client may take to read its last answers and to close its side.
	leaveMax = 2 * time.Second
)

// leave ends the connection behind an answer that was written. If it were closed while the client
// sends on, TCP would reset it, and answers that are under way would be lost. So the client is told
// that nothing more comes, and the reader drops what it sends until it has closed its side.
func (c *conn) leave() {
	c.once.Do(func() {
		c.leaving.Store(true)
		c.half = true
		close(c.gone)
		c.alarm.Stop()
		c.endTLS()
		if half, ok := c.nc.(interface{ CloseWrite() error }); ok {
			_ = half.CloseWrite()
		}
		_ = c.nc.SetReadDeadline(c.s.o.Clock.Now()) // the reader may wait for a request
	})
}

// part is the reader's last act.
func (c *conn) part() {
	if !c.isGone() {
		c.endTLS()
	}
	c.close()
	if c.half {
		_ = c.nc.SetReadDeadline(c.s.o.Clock.Now().Add(leaveMax))
		if c.s.ctx.Err() != nil {
			c.hurry()
		}
		_, _ = io.Copy(io.Discard, c.nc)
		_ = c.nc.Close()
	}
	c.leaving.Store(false)
}

// hurry closes a connection whose client has not noticed the end: the server cannot wait any
// longer.
func (c *conn) hurry() { _ = c.nc.SetReadDeadline(c.s.o.Clock.Now()) }
