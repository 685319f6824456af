package vnet

import (
	"context"
	"errors"
	"net"
	"slices"
	"syscall"
	"time"
)

// Net opens listeners and connections: TCP in a real process, memory in tests.
type Net interface {
	// Listen opens a listener on host:port; port 0 picks a free one.
	Listen(address string) (net.Listener, error)
	// Dial connects to host:port within timeout, which includes a lookup. Outside tests, use a Dialer.
	Dial(address string, timeout time.Duration) (net.Conn, error)
	// Lookup returns the IP addresses of a host name: at least one, or an error.
	Lookup(ctx context.Context, name string) ([]string, error)
}

// TCP is the operating system's network.
type TCP struct{}

// Listen implements Net.
func (TCP) Listen(address string) (net.Listener, error) { return net.Listen("tcp", address) }

// Dial implements Net.
func (TCP) Dial(address string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", address, timeout)
}

// Lookup implements Net.
func (TCP) Lookup(ctx context.Context, name string) ([]string, error) {
	addresses, err := net.DefaultResolver.LookupIPAddr(ctx, name)
	ips := make([]string, len(addresses))
	for i, a := range addresses {
		ips[i] = a.String()
	}
	return ips, err
}

// IsRefused reports whether a dial failed because nobody listens at the address,
// which only the machine at that address can say.
func IsRefused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, systemRefused)
}

// HasNoRoute reports whether a dial failed because the address cannot be reached from here at all: there is no route to
// it, or this machine has no address of its family.
func HasNoRoute(err error) bool {
	return slices.ContainsFunc(systemNoRoute, func(kind error) bool { return errors.Is(err, kind) })
}

// IsReset reports whether the other side, or something on the way, cut the connection.
func IsReset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, systemReset)
}

// ResetOnClose has the other side learn a reset when the connection closes, not an end,
// and drops what is still on its way there. Where nothing was answered, some clients take
// an end for a wrong configuration and give records up; after a reset they try again.
func ResetOnClose(nc net.Conn) {
	if t, ok := nc.(interface{ SetLinger(seconds int) error }); ok {
		_ = t.SetLinger(0)
	}
}
