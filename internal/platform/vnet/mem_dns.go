package vnet

import (
	"context"
	"net"
	"os"
	"slices"
	"time"
)

// Like the usual resolver of Linux, the simulated one repeats an unanswered query once, after five seconds.
const (
	resolverTimeout  = 5 * time.Second
	resolverAttempts = 2
)

// DNS is how the name servers treat the queries of one host. With the zero DNS, they answer at once.
type DNS struct {
	Delay  time.Duration // Delay is how long each answer takes.
	Lost   bool          // Lost is true if no query is answered.
	Denies bool          // Denies is true if every answer is "no such host".
}

// SetDNS sets how the queries of a host are treated from now on.
func (m *Mem) SetDNS(host string, d DNS) {
	m.update(func() { m.dns[canonical(host, DefaultHost)] = d })
}

// SetName sets the DNS's answer for a name. Without addresses, the answer is "no such host". A name that was never
// set needs no DNS, and is its own address.
func (m *Mem) SetName(name string, addresses ...string) {
	m.update(func() { m.names[name] = slices.Clone(addresses) })
}

// SetAddress makes new connections to an address arrive at a host. An address that was never set is that of the host
// with the same name.
func (m *Mem) SetAddress(address, host string) { m.update(func() { m.hosts[address] = host }) }

// Lookup implements Net for DefaultHost.
func (m *Mem) Lookup(ctx context.Context, name string) ([]string, error) {
	return m.Host(DefaultHost).Lookup(ctx, name)
}

func (h hostNet) Lookup(ctx context.Context, name string) ([]string, error) {
	return h.m.lookup(h.host, name, newDeadline(h.m.clock), ctx.Done())
}

// lookup resolves a name for a host. It gives up at the deadline, or when `canceled` is closed.
func (m *Mem) lookup(host, name string, d *deadline, canceled <-chan struct{}) ([]string, error) {
	for range resolverAttempts {
		m.mu.Lock()
		addresses, isSet := m.names[name]
		dns := m.dns[host]
		m.mu.Unlock()
		if !isSet {
			return []string{name}, nil
		}
		wait := dns.Delay
		if dns.Lost {
			wait = resolverTimeout
		}
		if wait > 0 && (waiting{until: m.clock.Now().Add(wait)}).block(m.clock, d, canceled) != nil {
			break
		}
		switch {
		case dns.Lost:
		case dns.Denies, len(addresses) == 0:
			return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
		default:
			return slices.Clone(addresses), nil
		}
	}
	return nil, &net.DNSError{UnwrapErr: os.ErrDeadlineExceeded, Err: "i/o timeout", Name: name, IsTimeout: true}
}

// hostAt returns the host that a dial from the host `from` reaches at an address.
func (m *Mem) hostAt(address, from string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if host, isSet := m.hosts[address]; isSet {
		return host
	}
	return canonical(address, from)
}
