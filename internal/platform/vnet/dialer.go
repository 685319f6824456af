package vnet

import (
	"context"
	"net"
	"time"

	"holdfast/internal/platform/clock"
)

// nextAddressAfter is how long an attempt may take before the next IP address is dialed too, as in Go's own dialer.
const nextAddressAfter = 300 * time.Millisecond

// Dialer opens all outgoing connections.
type Dialer struct {
	Net      Net
	Clock    clock.Clock
	Limit    time.Duration // Limit is the time for each IP address. The lookup has LookupWait.
	Resolver *Resolver     // If Resolver is nil, each dial has its own lookup, and no address is remembered.
}

// DialError wraps every error of DialContext, so that a caller recognises it in the error of an HTTP client.
type DialError struct{ error }

func (e DialError) Unwrap() error { return e.error }

// DialContext connects to the first IP address of a HOST:PORT that accepts. If all fail, the error is that of the first.
func (d Dialer) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	if d.Resolver == nil {
		d.Resolver = NewResolver(d.Net, d.Clock)
		defer d.Resolver.Close()
	}
	found, err := d.Resolver.Resolve(ctx, address, LookupWait)
	if err != nil {
		return nil, DialError{err}
	}
	conn, _, failures := d.First(ctx, found.Addresses, func(net.Conn) error { return nil })
	if conn == nil {
		return nil, DialError{failures[0]}
	}
	return conn, nil
}

// connect dials one IP:PORT. Only the operating system's network ends the attempt with the context.
func (d Dialer) connect(ctx context.Context, address string) (net.Conn, error) {
	if _, isReal := d.Net.(TCP); isReal {
		return (&net.Dialer{Timeout: d.Limit}).DialContext(ctx, "tcp", address)
	}
	return d.Net.Dial(address, d.Limit)
}
