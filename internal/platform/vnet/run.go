package vnet

import (
	"context"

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
		if l.isAnswer() {
			name.answered = l
		}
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
