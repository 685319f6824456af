package ops

import (
	"cmp"
	"context"
	"net"

	"holdfast/internal/ops/fanout"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
)

// systemResolver serves all clients of a command, so that a slow DNS delays the command once for each name, and not
// for each connection.
var systemResolver = vnet.NewResolver(vnet.TCP{}, clock.Real{})

// remembersNames reports whether systemResolver is used. The console runs for months, and has to show a failing lookup.
func (s Secured) remembersNames() bool { return s.Network == nil && s.customDial == nil }

// AwaitLookups waits until the DNS has answered for each HOST or HOST:PORT, or has failed. Call it before a step whose
// time limit is too short for a slow DNS.
func (s Secured) AwaitLookups(ctx context.Context, addresses ...string) {
	fanout.Each(len(addresses), len(addresses), func(i int) {
		address := addresses[i]
		if _, _, err := net.SplitHostPort(address); err != nil {
			address = net.JoinHostPort(address, "0")
		}
		if s.remembersNames() {
			_, _ = systemResolver.Resolve(ctx, address, vnet.LookupWait) // The dial reports a failure.
		}
	})
}

// dialNetwork opens a TCP connection to a HOST:PORT.
func (s Secured) dialNetwork(ctx context.Context, network, address string) (net.Conn, error) {
	d := vnet.Dialer{Net: cmp.Or[vnet.Net](s.Network, vnet.TCP{}), Clock: clock.Real{}, Limit: DialTimeout}
	if s.remembersNames() {
		d.Resolver = systemResolver
	}
	return d.DialContext(ctx, network, address)
}
