package server

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/vnet"
)

// ioTimer charges the reading or the writing of a connection, including TLS, to the client's request_percentage. It is
// paused while the socket waits for the client. For a client without that quota, it never reads the clock.
//
// One goroutine at a time calls start and stop. The other methods are safe for concurrent use, because TLS may write
// during a read.
type ioTimer struct {
	c       *conn
	watched vnet.Watched
	isOn    atomic.Bool // True between start and stop, if the client has the quota.

	mu    sync.Mutex
	since time.Time // The zero time while the timer is paused.
	spent time.Duration
}

func (t *ioTimer) attach(c *conn) {
	t.c = c
	t.watched = vnet.Watched{Conn: c.nc, Watcher: t}
}

// start begins to measure, if the client's last request was subject to request_percentage.
func (t *ioTimer) start() {
	if !t.c.api.Throttle.LimitsTime() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.since = t.c.s.o.Clock.Now()
	t.spent = 0
	t.isOn.Store(true)
}

// stop charges the time since start, without the pauses.
func (t *ioTimer) stop() {
	if !t.isOn.Load() {
		return
	}
	t.Pause()
	t.isOn.Store(false)
	t.mu.Lock()
	spent := t.spent
	t.mu.Unlock()
	t.c.api.Throttle.AddTime(spent)
}

// through returns what to use instead of `stream`, so that waits pause the timer. That is `stream` itself unless it is the
// connection's socket and the timer is on.
func (t *ioTimer) through(stream net.Conn) net.Conn {
	if t.isOn.Load() && stream == t.watched.Conn {
		return &t.watched
	}
	return stream
}

// Pause implements vnet.Watcher.
func (t *ioTimer) Pause() {
	if !t.isOn.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.since.IsZero() {
		t.spent += t.c.s.o.Clock.Since(t.since)
		t.since = time.Time{}
	}
}

// Resume implements vnet.Watcher.
func (t *ioTimer) Resume() {
	if !t.isOn.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.since.IsZero() {
		t.since = t.c.s.o.Clock.Now()
	}
}
