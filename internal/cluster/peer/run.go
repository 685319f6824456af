package peer

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth/seal"
)

// New makes no connection yet. Close ends them all.
func New(o Options) *Peers {
	o.Encryption = cmp.Or(o.Encryption, new(seal.Policy))
	p := &Peers{o: o, resolver: vnet.NewResolver(o.Env.Net, o.Env.Clock)}
	p.resolver.KeepsAddresses = true
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.mu.links = make(map[linkKey]*link)
	p.mu.places = newPlaces()
	p.mu.closedBy = make(map[kafka.BrokerID]kafka.BrokerEpoch)
	return p
}

// start gives a link its goroutine, once.
func (p *Peers) start(l *link) error {
	if l.started.Load() && p.ctx.Err() == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.closed {
		return ErrClosed
	}
	if l.started.CompareAndSwap(false, true) {
		p.group.Go(func() { l.run(p.ctx) })
		p.watching.Do(func() { p.group.Go(p.watchSilence) })
	}
	return nil
}

// silenceLook is how often the connections are looked at, which may be dead.
const silenceLook = 500 * time.Millisecond

// watchSilence has one timer for all links: a broker has hundreds, and most of them are idle.
func (p *Peers) watchSilence() {
	var links []*link
	for clock.Wait(p.ctx, p.o.Env.Clock, clock.ToNext(p.o.Env.Clock, silenceLook), nil) {
		p.mu.Lock()
		links = slices.AppendSeq(links[:0], maps.Values(p.mu.links))
		p.mu.Unlock()
		for _, l := range links {
			if c := l.ready.Load(); c != nil && c.isSilent() {
				clock.Signal(c.silent)
			}
		}
	}
}

// read gives a connection its reader.
func (p *Peers) read(c *connection) { p.group.Go(c.readAll) }

// Close ends every connection; who waits gets ErrClosed or ErrLost. It waits for
// the goroutines, and so for attempts to connect, a few seconds at most.
func (p *Peers) Close() {
	p.mu.Lock()
	p.mu.closed = true
	links := slices.Collect(maps.Values(p.mu.links))
	p.mu.Unlock()
	p.cancel()
	for _, l := range links {
		l.end()
	}
	p.resolver.Close()
	p.group.Wait()
}

// background runs f until it ends; its context ends with Close.
func (p *Peers) background(f func(ctx context.Context)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.mu.closed {
		p.group.Go(func() { f(p.ctx) })
	}
}
