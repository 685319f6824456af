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
	// These lists hold the connections that have sent nothing yet, that have a request running, and that wait for their
	// next request. Each list has the oldest first.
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

// leastUseful returns the connection to close, which is the one that has been idle longest. If none is idle, it takes the
// oldest connection from the longer of the two other lists. Many connections that send nothing therefore cannot end a
// running request, and many slow requests cannot end a connection that has just been opened.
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
