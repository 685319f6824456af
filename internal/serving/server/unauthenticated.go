package server

import (
	"io"
	"log/slog"
	"time"
)

// Clients that have not authenticated yet are untrusted. They use a separate memory pool, are charged only for
// bytes that they have actually sent, and must authenticate within a time limit. Their connections are the ones
// closed to make room for new connections.

const (
	// preAuthMemory limits the total memory for frames larger than smallFrame from all unauthenticated clients.
	preAuthMemory = 32 << 20
	// loginLimit is how long a client may take to authenticate. It is generous because password checks queue up
	// when all clients reconnect at once.
	loginLimit = time.Minute
)

// readPreAuthFrame reads a large frame from an unauthenticated client. The buffer grows only as data arrives.
func (c *conn) readPreAuthFrame(size int) (frame, error) {
	f := frame{from: c.s.strangers}
	f.bytes = append(f.bytes, c.buf[c.start+4:min(c.end, c.start+4+size)]...)
	c.start += 4 + len(f.bytes)
	for len(f.bytes) < size {
		if have := len(f.bytes); have == cap(f.bytes) {
			more := min(max(have, smallFrame), size-have)
			if !f.from.TryAcquire(int64(more)) {
				c.release(&f)
				return frame{}, &badFrame{"there is no memory left for clients that have not logged in"}
			}
			f.reserved += int64(more)
			f.bytes = append(make([]byte, 0, have+more), f.bytes...)
		}
		n, err := c.decrypter.read(c, f.bytes[len(f.bytes):min(cap(f.bytes), size)])
		f.bytes = f.bytes[:len(f.bytes)+n]
		c.frameGot.Store(int64(len(f.bytes)))
		if err != nil && len(f.bytes) < size {
			c.release(&f)
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return frame{}, err
		}
	}
	return f, nil
}

// loginTimedOut reports whether the client has failed to authenticate within loginLimit. If so, it also counts and
// logs the timeout.
func (c *conn) loginTimedOut(now int64) bool {
	if !c.api.NeedsLogin() || now-c.acceptedAt <= int64(loginLimit) {
		return false
	}
	c.s.stats.ClosedSlow.Add(1)
	c.logClose(slog.LevelInfo, "the client has not logged in", "within", loginLimit)
	return true
}
