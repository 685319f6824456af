package server

import (
	"cmp"
	"container/list"
	"log/slog"
	"slices"
	"time"

	"holdfast/internal/platform/clock"
)

// A request may take as long as its bytes keep coming: it is judged by its progress. While
// others wait for the memory that such requests have reserved, the slowest end.

const (
	// paceAfter is how long a frame is under way before its pace counts.
	paceAfter = 5 * time.Second
	// pressedAfter is how many looks of the watch in a row have to find somebody who waits
	// for memory before a connection is closed for it.
	pressedAfter = 2
	// silentAfter is how long a new connection has for its first word before it may have to
	// make room.
	silentAfter = time.Second
)

// progress is what the watch saw of a connection's frame, once in every Limits.Frame.
type progress struct {
	since int64 // when the frame began
	at    int64 // when was looked last
	got   int64 // and how much was there
}

// isStuck reports whether the frame under way has come too slowly since the last look.
// Only the watch calls it.
func (c *conn) isStuck(now int64) bool {
	since, got := c.frameSince.Load(), c.frameGot.Load()
	if since == 0 {
		return false
	}
	if c.seen.since != since {
		c.seen = progress{since: since, at: since, got: got}
	}
	l := &c.s.o.Limits
	if now-c.seen.at <= int64(l.Frame) {
		return false
	}
	enough := float64(l.FrameRate) * l.Frame.Seconds()
	if float64(got-c.seen.got) < enough {
		return true
	}
	c.seen.at, c.seen.got = now, got
	return false
}

// expire closes the connection when it is idle or slow for too long. It also ends
// a sleeping drainer.
func (c *conn) expire(now int64) {
	clock.Signal(c.retire)
	l := c.s.o.Limits
	over := func(since int64, limit time.Duration) bool { return since != 0 && now-since > int64(limit) }
	switch {
	case c.isLate(now):
		c.s.stats.ClosedSlow.Add(1)
		c.refuse("its TLS handshake does not end")
	case (c.reserved || c.bare.Load()) && !c.isProven() && over(c.acceptedAt, l.Proof):
		c.s.stats.ClosedSlow.Add(1)
		c.refuseClient()
	case c.isStuck(now):
		c.s.stats.ClosedSlow.Add(1)
		c.logClose(slog.LevelWarn, "its request does not arrive", "within", l.Frame)
	case c.loginTimedOut(now):
	case over(c.writeSince.Load(), l.Write):
		c.s.stats.ClosedSlow.Add(1)
		c.logClose(slog.LevelWarn, "the client does not read replies", "after", l.Write)
	case over(c.finishSince.Load(), l.Write):
		c.s.stats.ClosedSlow.Add(1)
		c.logClose(slog.LevelInfo, "the client has closed its side, and its replies are still not ready", "after", l.Write)
	case over(c.lastFrame.Load(), l.Idle) && !c.busy() && !c.isBroker():
		c.s.stats.ClosedIdle.Add(1)
		c.logClose(slog.LevelInfo, "it is idle", "connections.max.idle.ms", l.Idle.Milliseconds())
		if c.listener.TLS != nil && !c.bare.Load() && c.requests.Load() > 0 {
			c.stopReading() // the reader says goodbye
			return
		}
	default:
		return
	}
	c.close()
}

// pace is how many bytes a second a large frame of a client has come at. ok is false where
// there is none, where it has just begun, and where it ends in the time that any frame has.
func (c *conn) pace(now int64) (rate float64, ok bool) {
	since, size, got := c.frameSince.Load(), float64(c.frameSize.Load()), float64(c.frameGot.Load())
	took := time.Duration(now - since)
	if since == 0 || size == 0 || took < paceAfter || c.isBroker() {
		return 0, false
	}
	rate = got / took.Seconds()
	return rate, size > rate*c.s.o.Limits.Frame.Seconds()
}

// makeRoom closes the connections whose requests come slowest when others have waited for
// memory: as many as reserve what is waited for. Only the watch calls it.
func (s *Server) makeRoom(now int64, all []*conn) {
	wanted := s.waiting.Load()
	if wanted == 0 {
		s.pressed = 0
		return
	}
	if s.pressed++; s.pressed < pressedAfter {
		return
	}
	type slow struct {
		c    *conn
		rate float64
	}
	var list []slow
	for _, c := range all {
		if rate, ok := c.pace(now); ok {
			list = append(list, slow{c, rate})
		}
	}
	slices.SortFunc(list, func(a, b slow) int { return cmp.Compare(a.rate, b.rate) })
	for _, x := range list {
		if wanted <= 0 {
			return
		}
		wanted -= x.c.frameHeld.Load()
		s.stats.ClosedSlow.Add(1)
		x.c.closeFor(slog.LevelWarn, "its request arrives slowly, and others need the memory",
			"bytes", x.c.frameSize.Load(), "bytes_per_second", int64(x.rate))
	}
}

// acquire takes memory for a request. What clients wait for is counted: other brokers have
// memory of their own, which no client could free.
func (s *Server) acquire(from pool, n int64) error {
	if from.TryAcquire(n) {
		return nil
	}
	if from == s.memory {
		s.waiting.Add(n)
		defer s.waiting.Add(-n)
	}
	return from.Acquire(s.ctx, n)
}

// dismissLocked takes the connection out that has been silent for longest since it was made,
// and has never said anything or not logged in, so that another one has its place. ip is set
// where only connections from there count. The caller closes it.
func (s *Server) dismissLocked(ip string) *conn {
	latest := s.ticks.Now() - int64(silentAfter)
	for e, next := s.mu.unproven.Front(), (*list.Element)(nil); e != nil; e = next {
		c := e.Value.(*conn)
		next = e.Next()
		switch {
		case c.acceptedAt > latest:
			return nil
		case c.requests.Load() > 0 && !c.api.NeedsLogin(): // it keeps its place for good
			s.mu.unproven.Remove(e)
			c.place = nil
		case ip == "" || c.ip == ip:
			s.forgetLocked(c)
			return c
		}
	}
	return nil
}
