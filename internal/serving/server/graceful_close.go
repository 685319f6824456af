package server

import (
	"io"
	"time"
)

const (
	// closeNotifyTimeout is the write timeout for the TLS close_notify alert.
	closeNotifyTimeout = time.Second
	// lingerTimeout is how long a client may take to read its last responses and close its side of the connection.
	lingerTimeout = 2 * time.Second
)

// halfClose shuts down the sending side of the connection after the last response. A full close while the client is
// still sending would cause a TCP reset and lose the responses in flight. The reader then discards incoming data
// until the client closes its side.
func (c *conn) halfClose() {
	c.once.Do(func() {
		c.leaving.Store(true)
		c.half = true
		close(c.gone)
		c.alarm.Stop()
		c.endTLS()
		if half, ok := c.nc.(interface{ CloseWrite() error }); ok {
			_ = half.CloseWrite()
		}
		_ = c.nc.SetReadDeadline(c.s.o.Clock.Now()) // Wake the reader, which may be blocked waiting for a request.
	})
}

// finishClose closes the connection when the reader goroutine exits. After halfClose, it first discards incoming
// data for up to lingerTimeout.
func (c *conn) finishClose() {
	if !c.isGone() {
		c.endTLS()
	}
	c.close()
	if c.half {
		_ = c.nc.SetReadDeadline(c.s.o.Clock.Now().Add(lingerTimeout))
		if c.s.ctx.Err() != nil {
			c.stopLinger()
		}
		_, _ = io.Copy(io.Discard, c.nc)
		_ = c.nc.Close()
	}
	c.leaving.Store(false)
}

// stopLinger ends the wait for the client to close its side of the connection, because the server cannot wait any
// longer.
func (c *conn) stopLinger() { _ = c.nc.SetReadDeadline(c.s.o.Clock.Now()) }
