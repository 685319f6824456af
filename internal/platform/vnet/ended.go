package vnet

import "net"

// HasEnded reports whether the peer is known to have finished sending, even if some received data is still unread.
// It never blocks. For real TCP connections, only Linux can detect this.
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
