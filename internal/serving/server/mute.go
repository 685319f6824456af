package server

import "net"

// sitOut waits while the client has used more than its quota. The start of its next request is
// there, and nothing more of it is read: no memory and no other goroutine is held meanwhile, and
// replies that are owed leave. A client that has gone is noticed, unless it has sent more.
func (c *conn) sitOut() error {
	for {
		left := c.api.Throttle.Muted()
		if left == 0 || c.stop.Load() || c.isBroker() {
			return nil
		}
		c.sequence.fresh = true // the time of a change does not run while its client has to be silent
		t := c.s.o.Clock.NewTimer(left)
		select {
		case <-t.C():
		case <-c.room: // or the server stops
			t.Stop()
		case <-c.gone:
			t.Stop()
			return net.ErrClosed
		}
	}
}
