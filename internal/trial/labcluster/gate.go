package labcluster

import (
	"context"
	"net"
	"sync"
	"time"

	"holdfast/internal/platform/vnet"
)

// gate wraps the network of one broker process so that the process can be frozen. While the gate is shut, the
// process neither sends nor receives, as after SIGSTOP: peers can still connect, and their data waits. Once the
// gate has ended, every operation fails.
type gate struct {
	net vnet.Net

	mu     sync.Mutex
	opened chan struct{} // opened is nil while the gate is open. Otherwise it is closed when the gate reopens or ends.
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

// isOpen reports whether the process is running, that is, neither frozen nor ended.
func (g *gate) isOpen() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.opened == nil && !g.ended
}

// pass waits while the gate is shut, and then calls f before the gate can shut again. f must not block. pass
// returns net.ErrClosed if the process has ended.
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

// Lookup implements vnet.Net.
func (g *gate) Lookup(ctx context.Context, name string) ([]string, error) {
	return g.net.Lookup(ctx, name)
}

// admit waits until the gate is open, and then returns the new connection, wrapped in the gate, or the error from
// connecting.
func (g *gate) admit(c net.Conn, err error) (net.Conn, error) {
	ended := g.wait()
	switch {
	case err != nil:
		return nil, err
	case ended != nil:
		_ = c.Close() // The connection may already have been closed when the process ended.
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

// Close implements net.Conn. It waits while the process is frozen, because a frozen process cannot close
// connections.
func (c gatedConn) Close() error {
	_ = c.gate.wait() // Close the connection even if the process has ended.
	return c.Conn.Close()
}
