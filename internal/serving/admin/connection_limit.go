package admin

import (
	"container/list"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
)

// connectionLimit bounds the open connections of the admin port. It closes an old connection rather than the new one,
// so that a client which leaks connections cannot lock out the probes.
type connectionLimit struct {
	max int

	mu     sync.Mutex
	places map[net.Conn]connectionPlace
	// These lists hold the connections by their state, in the order in which they entered it.
	silent, active, idle list.List
}

type connectionPlace struct {
	in *list.List
	at *list.Element
}

func newConnectionLimit(most int) *connectionLimit {
	return &connectionLimit{max: most, places: map[net.Conn]connectionPlace{}}
}

// track is the http.Server's ConnState.
func (l *connectionLimit) track(c net.Conn, state http.ConnState) {
	surplus := l.move(c, state)
	if encrypted, ok := surplus.(*tls.Conn); ok {
		surplus = encrypted.NetConn() // Closing TLS would wait to send an alert.
	}
	if surplus != nil {
		_ = surplus.Close()
	}
}

// move records the new state of c, and returns the connection that has to make room for it, or nil.
func (l *connectionLimit) move(c net.Conn, state http.ConnState) (surplus net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	isOpen := l.remove(c)
	switch {
	case state == http.StateNew:
		if len(l.places) >= l.max {
			surplus = l.leastUseful()
			l.remove(surplus)
		}
		l.places[c] = connectionPlace{&l.silent, l.silent.PushBack(c)}
	case state == http.StateActive && isOpen:
		l.places[c] = connectionPlace{&l.active, l.active.PushBack(c)}
	case state == http.StateIdle && isOpen:
		l.places[c] = connectionPlace{&l.idle, l.idle.PushBack(c)}
	}
	return surplus
}

func (l *connectionLimit) remove(c net.Conn) (wasOpen bool) {
	place, wasOpen := l.places[c]
	if wasOpen {
		place.in.Remove(place.at)
		delete(l.places, c)
	}
	return wasOpen
}

// leastUseful returns the connection that has been idle longest. If none is idle, it returns the oldest of the silent
// or of the active ones, whichever are more, so that a flood of one kind does not displace the other.
func (l *connectionLimit) leastUseful() net.Conn {
	from := &l.active
	switch {
	case l.idle.Len() > 0:
		from = &l.idle
	case l.silent.Len() >= l.active.Len():
		from = &l.silent
	}
	return from.Front().Value.(net.Conn)
}
