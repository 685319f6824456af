package vnet

import "net"

// HasEnded reports whether the other side is known to send nothing more, although what it has sent
// may be unread. It never waits. Of real connections, only Linux tells.
func HasEnded(nc net.Conn) bool {
	switch c := nc.(type) {
	case *memConn:
		return c.in.hasEnded()
	case *net.TCPConn:
		return hasHungUp(c)
	}
	return false
}

func (s *stream) hasEnded() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := len(s.queue) - 1; i >= 0 && s.queue[i].end != endNone; i-- {
		if s.arrived(&s.queue[i]) {
			return true
		}
	}
	return s.broken != nil
}
