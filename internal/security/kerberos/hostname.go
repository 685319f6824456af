package kerberos

import (
	"context"
	"net/netip"
	"strings"

	"holdfast/internal/platform/vnet"
)

// resolver is the part of net.Resolver that finds a host's canonical name.
type resolver interface {
	LookupCNAME(ctx context.Context, host string) (string, error)
	LookupHost(ctx context.Context, host string) ([]string, error)
	LookupAddr(ctx context.Context, address string) ([]string, error)
}

// principalHost returns a host name as it is written in a principal.
func principalHost(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }

// canonicalName returns the name that MIT's library would give to a host: the name of its first address, or else the name
// that a forward lookup ends at. It skips a lookup that fails or that krb5.conf forbids, and so may return `host`.
func (c *krb5Conf) canonicalName(ctx context.Context, dns resolver, host string) string {
	mode := c.first("libdefaults dns_canonicalize_hostname")
	if !isOnByDefault(mode) && !strings.EqualFold(mode, "fallback") {
		return host
	}
	ctx, cancel := context.WithTimeout(ctx, 2*vnet.LookupWait) // With a dead name server, the three lookups take 15 s.
	defer cancel()
	name := host
	if _, err := netip.ParseAddr(host); err != nil {
		if target, err := dns.LookupCNAME(ctx, host); err == nil && target != "" {
			name = target
		}
	}
	if !isOnByDefault(c.first("libdefaults rdns")) {
		return principalHost(name)
	}
	if addresses, _ := dns.LookupHost(ctx, host); len(addresses) > 0 {
		if names, _ := dns.LookupAddr(ctx, addresses[0]); len(names) > 0 {
			name = names[0]
		}
	}
	return principalHost(name)
}
