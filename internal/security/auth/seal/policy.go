package seal

import (
	"errors"
	"net"
	"sync"

	"holdfast/internal/security/auth"
)

// Policy decides whether a broker still uses the legacy channel, and tracks the connections that do, both dialled and
// accepted. The zero value offers TLS and allows the legacy channel. It is safe for concurrent use.
type Policy struct {
	// WithoutTLS lets tests run a broker that behaves like an earlier release.
	WithoutTLS bool
	// SessionBytes lets tests lower the limit on what one TLS session carries.
	SessionBytes int64
	// PlainProbes lets tests leave link probes unencrypted.
	PlainProbes bool

	mu       sync.Mutex
	required bool
	legacy   map[*legacyConn]struct{}
}

var errLegacyRefused = errors.New("the cluster's feature level now requires TLS between brokers")

// Mode returns what this broker brings to a new handshake.
func (p *Policy) Mode() auth.TLSMode {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.WithoutTLS:
		return auth.TLSUnsupported
	case p.required:
		return auth.TLSRequired
	}
	return auth.TLSOffered
}

// RequireTLS closes the connections that use the legacy channel, and refuses it from now on.
func (p *Policy) RequireTLS() {
	p.mu.Lock()
	open := p.legacy
	p.required, p.legacy = true, nil
	p.mu.Unlock()
	for c := range open {
		_ = c.Close() // Its reader reports the end.
	}
}

// UsesLegacy reports whether an open connection uses the legacy channel.
func (p *Policy) UsesLegacy() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.forgetGoneLocked()
	return len(p.legacy) > 0
}

// Legacy encrypts nc with the legacy channel. It fails if TLS has become required during the handshake. The connection
// counts as open until it or `gone` is closed.
func (p *Policy) Legacy(nc net.Conn, channel *auth.Channel, gone <-chan struct{}) (*Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.required {
		return nil, errLegacyRefused
	}
	p.forgetGoneLocked()
	if p.legacy == nil {
		p.legacy = map[*legacyConn]struct{}{}
	}
	c := &legacyConn{Conn: nc, policy: p, gone: gone}
	p.legacy[c] = struct{}{}
	return newConn(c, &chunks{channel: channel}), nil
}

func (p *Policy) forgetGoneLocked() {
	for c := range p.legacy {
		select {
		case <-c.gone:
			delete(p.legacy, c)
		default:
		}
	}
}

// legacyConn is the connection below a legacy channel.
type legacyConn struct {
	net.Conn
	policy *Policy
	gone   <-chan struct{}
}

// Close implements net.Conn.
func (c *legacyConn) Close() error {
	c.policy.mu.Lock()
	delete(c.policy.legacy, c)
	c.policy.mu.Unlock()
	return c.Conn.Close()
}
