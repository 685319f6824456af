package ops

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/platform/vnet"
)

// A broker tells clients where to connect. Where it names an address that nobody answers
// at, the first question still gets its answer, and everything after it fails: the
// commonest mistake with Kafka.

// unnamed is an address that was given to this program, where somebody answers who is not
// at any of the addresses that the brokers name and that answer; empty: there is none.
func (a *Conn) unnamed(ctx context.Context, brokers kadm.BrokerDetails) string {
	c, err := a.CurrentConfig()
	if err != nil {
		return ""
	}
	for _, given := range c.Brokers {
		is := func(b kadm.BrokerDetail) bool { return c.Secured.sameAddress(ctx, given, b.Host, b.Port) }
		if !slices.ContainsFunc(brokers, is) && c.Secured.listens(given) {
			return given
		}
	}
	return ""
}

// sameAddress reports whether an address that was given can be that of a broker.
func (s Secured) sameAddress(ctx context.Context, given, host string, port int32) bool {
	name, number, err := net.SplitHostPort(given)
	if err != nil {
		name, number = given, "9092" // the client's default
	}
	if number != fmt.Sprint(port) {
		return false
	}
	if name == host || IsLoopback(name) && IsLoopback(host) {
		return true
	}
	if s.Network != nil {
		return false
	}
	here, there := s.lookup(ctx, name), s.lookup(ctx, host)
	return slices.ContainsFunc(here, func(ip string) bool {
		a, err := netip.ParseAddr(ip)
		return slices.Contains(there, ip) || err == nil && a.IsLoopback() && slices.ContainsFunc(there, isOwn)
	})
}

// Lookup returns the IP addresses of a host, or none if its name cannot be resolved.
func Lookup(ctx context.Context, host string) []string { return Secured{}.lookup(ctx, host) }

func (s Secured) lookup(ctx context.Context, host string) (ips []string) {
	if !s.remembersNames() {
		ips, _ = vnet.TCP{}.Lookup(ctx, host) // After a failure there are none.
		return ips
	}
	found, _ := systemResolver.Resolve(ctx, Address(host, 0), vnet.LookupWait) // After a failure there are none.
	for _, address := range found.Addresses {
		ip, _, _ := net.SplitHostPort(address)
		ips = append(ips, ip)
	}
	return ips
}

// IsHere reports whether a name or address is this machine's.
func IsHere(ctx context.Context, host string) bool {
	return IsLoopback(host) || slices.ContainsFunc(Lookup(ctx, host), func(ip string) bool { return IsLoopback(ip) || isOwn(ip) })
}

// isOwn reports whether an address is one of this machine.
func isOwn(ip string) bool {
	own, err := net.InterfaceAddrs()
	return err == nil && slices.ContainsFunc(own, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.String() == ip
	})
}
