package server

import "time"

// A client whose requests wait for a follower that is slow, or for a disk, is not read
// while much of what it has sent waits: it sends what follows when there is somebody to
// take it, and its time limits begin then. A write that times out here is stored already,
// and would be sent again. Only this connection waits, and other brokers' never do.
const (
	pressAge = 100 * time.Millisecond // the oldest has waited for so long
	pressMax = 30 * time.Second       // then the next request is read in any case: the client may be gone
)

// pressedLocked reports whether too much waits to read more. The queue is locked.
func (c *conn) pressedLocked() bool {
	return c.queue.asked >= c.s.o.Limits.Waiting && len(c.queue.entries) > 0 && !c.stop.Load() && !c.isBroker() &&
		c.s.ticks.Now()-c.queue.entries[0].since >= int64(pressAge)
}

// ease waits until less waits. It is false when the connection has ended.
func (c *conn) ease() bool {
	limit := c.s.o.Clock.NewTimer(pressMax)
	defer limit.Stop()
	for {
		select {
		case <-c.room:
		case <-limit.C():
			return true
		case <-c.gone:
			return false
		}
		c.queue.Lock()
		pressed := c.pressedLocked()
		c.queue.Unlock()
		if !pressed {
			return true
		}
	}
}
