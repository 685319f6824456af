package vnet

import (
	"context"
	"net"
	"slices"
	"sync"

	"holdfast/internal/platform/clock"
)

// NewResolver returns a Resolver that knows no name yet.
func NewResolver(n Net, c clock.Clock) *Resolver {
	r := &Resolver{net: n, clock: c, names: map[string]*knownName{}}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// startLocked starts a lookup in its own goroutine. After Close, the lookup fails at once.
func (r *Resolver) startLocked(host string, name *knownName) *lookup {
	l := &lookup{began: r.clock.Now(), done: make(chan struct{}), err: r.ctx.Err()}
	if l.err != nil {
		close(l.done)
		return l
	}
	name.running = l
	r.lookups.Go(func() {
		ctx, cancel := clock.Within(r.ctx, r.clock, lookupMax)
		defer cancel()
		ips, err := r.net.Lookup(ctx, host)
		r.mu.Lock()
		defer r.mu.Unlock()
		l.ips, l.err, name.running = ips, err, nil
		r.noteLocked(name, l)
		close(l.done)
	})
	return l
}

// Close ends the running lookups, and waits for their goroutines.
func (r *Resolver) Close() {
	r.mu.Lock()
	r.cancel()
	r.mu.Unlock()
	r.lookups.Wait()
}

// First dials each IP:PORT in order until `use` accepts a connection, and returns that connection and its address, or
// else the error of each address. `use` gets one connection at a time, and closes those that it rejects.
func (d Dialer) First(ctx context.Context, addresses []string, use func(net.Conn) error) (accepted net.Conn, at string, _ []error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	failures, turn := slices.Repeat([]error{context.Canceled}, len(addresses)), make(chan struct{}, 1)
	var attempts sync.WaitGroup
	for i, address := range addresses {
		ended := make(chan struct{})
		attempts.Go(func() {
			defer close(ended)
			conn, err := d.connect(ctx, address)
			turn <- struct{}{}
			defer func() { <-turn }()
			switch {
			case err != nil:
				failures[i] = err
			case accepted != nil:
				_ = conn.Close() // Nothing was sent.
			default:
				failures[i] = use(conn)
				if failures[i] == nil {
					accepted, at = conn, address
					cancel()
				}
			}
		})
		if !clock.Wait(ctx, d.Clock, nextAddressAfter, ended) || ctx.Err() != nil {
			break
		}
	}
	attempts.Wait()
	return accepted, at, failures
}
