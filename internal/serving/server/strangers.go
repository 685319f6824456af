package server

import (
	"io"
	"log/slog"
	"time"
)

// Clients that have not logged in yet are nobody: they have memory of their own, which grows with
// what they have sent, and a limited time. Who makes room for new connections is one of them.

const (
	// strangersMemory is for frames above smallFrame of all clients that have not logged in.
	strangersMemory = 32 << 20
	// loginLimit is how long a client may take to log in. When all of them come back at once,
	// their passwords are checked one after the other.
	loginLimit = time.Minute
)

// readStrangers reads a large frame of a client that has not logged in.
func (c *conn) readStrangers(size int) (frame, error) {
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

// isStillUnknown reports whether the client has had its time to log in, and says so.
func (c *conn) isStillUnknown(now int64) bool {
	if !c.api.IsStranger() || now-c.acceptedAt <= int64(loginLimit) {
		return false
	}
	c.s.stats.ClosedSlow.Add(1)
	c.say(slog.LevelInfo, "the client has not logged in", "within", loginLimit)
	return true
}
