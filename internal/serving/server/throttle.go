package server

import "net"

// awaitThrottle blocks while the client is throttled for exceeding a quota. Only the start of the next request has
// been read, so the wait holds no request memory, and pending responses are still sent. A disconnect is noticed
// unless the client has sent more data.
func (c *conn) awaitThrottle() error {
	for {
		left := c.api.Throttle.ThrottledFor()
		if left == 0 || c.stop.Load() || c.isBroker() {
			return nil
		}
		c.sequence.fresh = true // Time spent throttled does not count against the request's timeout.
		t := c.s.o.Clock.NewTimer(left)
		select {
		case <-t.C():
		case <-c.room: // This is also signalled when the server stops.
			t.Stop()
		case <-c.gone:
			t.Stop()
			return net.ErrClosed
		}
	}
}
