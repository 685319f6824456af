package admin

import (
	"net"
	"net/http"
	"testing"
)

type trackedConn struct {
	net.Conn
	closed bool
}

func (c *trackedConn) Close() error {
	c.closed = true
	return nil
}

func TestConnectionLimit_LeakedConnectionsMakeRoomForProbes(t *testing.T) {
	const most = 8
	for name, states := range map[string][]http.ConnState{
		"silent":     {http.StateNew},
		"unfinished": {http.StateNew, http.StateActive},
		"idle":       {http.StateNew, http.StateActive, http.StateIdle},
	} {
		t.Run(name, func(t *testing.T) {
			l := newConnectionLimit(most)
			var leaked []*trackedConn
			leak := func(n int) {
				for range n {
					c := &trackedConn{}
					leaked = append(leaked, c)
					for _, state := range states {
						l.track(c, state)
					}
				}
			}
			leak(100)
			probe := &trackedConn{}
			for _, state := range []http.ConnState{http.StateNew, http.StateActive} {
				l.track(probe, state)
				leak(most / 2)
			}
			open := 0
			for _, c := range leaked {
				if !c.closed {
					open++
				}
			}
			if probe.closed || open != most-1 {
				t.Errorf("probe closed: %v, with %d others open; want it open, with %d", probe.closed, open, most-1)
			}
			for _, c := range append(leaked, probe) {
				l.track(c, http.StateClosed)
			}
			if len(l.places) != 0 {
				t.Errorf("%d closed connections are remembered", len(l.places))
			}
		})
	}
}
