package ops

import (
	"context"
	"net"
	"time"

	"holdfast/internal/ops/fanout"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
)

// nextAddressAfter is how long a dial may take before the name's next IP address is dialed too, as in Go's own dialer.
const nextAddressAfter = 300 * time.Millisecond

// systemResolver serves all clients of a command, so that a slow DNS delays the command once for each name, and not
// for each connection.
var systemResolver = vnet.NewResolver(vnet.TCP{}, clock.Real{})

// resolve returns the IP addresses and the port for a HOST:PORT, or the address itself where the dial looks it up.
// That is so for the console, which runs for months and has to show a failing lookup.
func (s Secured) resolve(ctx context.Context, address string) ([]string, error) {
	if s.Network != nil || s.customDial != nil {
		return []string{address}, nil
	}
	found, err := systemResolver.Resolve(ctx, address, vnet.CommandLookupWait)
	return found.Addresses, err
}

// AwaitLookups waits until the DNS has answered for each HOST or HOST:PORT, or has failed. Call it before a step whose
// time limit is too short for a slow DNS.
func (s Secured) AwaitLookups(ctx context.Context, addresses ...string) {
	fanout.Each(len(addresses), len(addresses), func(i int) {
		address := addresses[i]
		if _, _, err := net.SplitHostPort(address); err != nil {
			address = net.JoinHostPort(address, "0")
		}
		_, _ = s.resolve(ctx, address) // The dial reports a failure.
	})
}

// dialNetwork opens a TCP connection to the first IP address of a HOST:PORT that accepts one. Each has DialTimeout, not
// counting the lookup. If all fail, the error is that of the first.
func (s Secured) dialNetwork(ctx context.Context, network, address string) (net.Conn, error) {
	if s.Network != nil {
		return s.Network.Dial(address, DialTimeout)
	}
	if err := ctx.Err(); err != nil { // The dialer would report this as a failure to resolve the host name.
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	addresses, err := s.resolve(ctx, address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conns, failures := make([]net.Conn, len(addresses)), make([]error, len(addresses))
	var dials fanout.Group
	for i, at := range addresses {
		ended := make(chan struct{})
		dials.Go(func() {
			defer close(ended)
			conns[i], failures[i] = (&net.Dialer{Timeout: DialTimeout}).DialContext(ctx, network, at)
			if failures[i] == nil {
				cancel()
			}
		})
		if !clock.Wait(ctx, clock.Real{}, nextAddressAfter, ended) || ctx.Err() != nil {
			break
		}
	}
	dials.Wait()
	if conn := keepFirst(conns); conn != nil {
		return conn, nil
	}
	return nil, failures[0]
}

// keepFirst returns the first connection that is not nil, and closes the others.
func keepFirst(conns []net.Conn) (first net.Conn) {
	for _, c := range conns {
		switch {
		case first == nil:
			first = c
		case c != nil:
			_ = c.Close() // Nothing was sent.
		}
	}
	return first
}
