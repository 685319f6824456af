package testbed

import (
	"net"
	"sync"
	"time"

	"holdfast/internal/platform/vnet"
)

// gate is the network of one process. While it is shut, the process learns nothing and says nothing, as after
// SIGSTOP: others can still connect, and what they send waits. Once it has ended, everything fails.
type gate struct {
	net vnet.Net

	mu     sync.Mutex
	opened chan struct{} // closed when it opens again or ends; nil: it is open
	ended  bool
}

func (g *gate) shut() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened == nil {
		g.opened = make(chan struct{})
	}
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened != nil {
		close(g.opened)
		g.opened = nil
	}
}

func (g *gate) end() {
	g.mu.Lock()
	g.ended = true
	g.mu.Unlock()
	g.open()
}

// isOpen reports whether the process runs.
func (g *gate) isOpen() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.opened == nil && !g.ended
}

// pass waits while the gate is shut. Then it calls f, which does not wait, before the gate can shut again.
func (g *gate) pass(f func()) error {
	g.mu.Lock()
	for g.opened != nil {
		opened := g.opened
		g.mu.Unlock()
		<-opened
		g.mu.Lock()
	}
	defer g.mu.Unlock()
	if g.ended {
		return net.ErrClosed
	}
	f()
	return nil
}

func (g *gate) wait() error { return g.pass(func() {}) }

// Listen implements vnet.Net.
func (g *gate) Listen(address string) (l net.Listener, err error) {
	if ended := g.pass(func() { l, err = g.net.Listen(address) }); ended != nil {
		return nil, ended
	}
	if err != nil {
		return nil, err
	}
	return gatedListener{l, g}, nil
}

// Dial implements vnet.Net.
func (g *gate) Dial(address string, timeout time.Duration) (net.Conn, error) {
	if err := g.wait(); err != nil {
		return nil, err
	}
	return g.admit(g.net.Dial(address, timeout))
}

// admit hands a new connection, or the reason why there is none, to the process.
func (g *gate) admit(c net.Conn, err error) (net.Conn, error) {
	ended := g.wait()
	switch {
	case err != nil:
		return nil, err
	case ended != nil:
		_ = c.Close() // the end of the process may have closed it
		return nil, ended
	}
	return gatedConn{c, g}, nil
}

type gatedListener struct {
	net.Listener
	gate *gate
}

// Accept implements net.Listener.
func (l gatedListener) Accept() (net.Conn, error) { return l.gate.admit(l.Listener.Accept()) }

type gatedConn struct {
	net.Conn
	gate *gate
}

// Read implements net.Conn.
func (c gatedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if ended := c.gate.wait(); ended != nil {
		return 0, ended
	}
	return n, err
}

// Write implements net.Conn.
func (c gatedConn) Write(p []byte) (int, error) {
	if err := c.gate.wait(); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

// Close implements net.Conn. A frozen process gives up on nobody.
func (c gatedConn) Close() error {
	_ = c.gate.wait() // a process that has ended closes all the same
	return c.Conn.Close()
}
