package userstatssvc

import (
	"sync/atomic"
	"time"

	"holdfast/internal/serving/userstats"
)

type counters struct{ bytesIn, bytesOut, requests, throttledNanos atomic.Int64 }

func (c *counters) read() userstats.Counts {
	return userstats.Counts{BytesIn: c.bytesIn.Load(), BytesOut: c.bytesOut.Load(), Requests: c.requests.Load(),
		ThrottledSeconds: time.Duration(c.throttledNanos.Load()).Seconds()}
}

func (c *counters) moveTo(to *counters) {
	to.bytesIn.Add(c.bytesIn.Swap(0))
	to.bytesOut.Add(c.bytesOut.Swap(0))
	to.requests.Add(c.requests.Swap(0))
	to.throttledNanos.Add(c.throttledNanos.Swap(0))
}

// Conn counts the traffic of one connection for its user. The zero value belongs to no user yet. Counting is safe for
// concurrent use, and takes no lock.
type Conn struct {
	user atomic.Pointer[entry]
	// early has the traffic from before Table.Attach, such as the login.
	early counters
	table *Table // table is set together with user.
}

func (c *Conn) counters() *counters {
	if e := c.user.Load(); e != nil {
		return &e.counters
	}
	return &c.early
}

// Received counts one request of so many bytes.
func (c *Conn) Received(bytes int64) {
	to := c.counters()
	to.requests.Add(1)
	to.bytesIn.Add(bytes)
}

// Sent counts bytes of responses.
func (c *Conn) Sent(bytes int64) { c.counters().bytesOut.Add(bytes) }

// Throttled counts a time for which a quota delays the connection.
func (c *Conn) Throttled(delay time.Duration) { c.counters().throttledNanos.Add(int64(delay)) }

// Close notes that the connection has ended. It must be called once, by the goroutine that calls Table.Attach.
func (c *Conn) Close() {
	e := c.user.Load()
	if e == nil {
		return
	}
	c.early.moveTo(&e.counters) // A response may have been counted there during Attach.
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	e.connections--
	e.lastUsed = c.table.clock.Now()
}
