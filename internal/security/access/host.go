package access

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// origin is a client's address in every form in which the host field of an ACL can match the address.
type origin struct {
	forms hostForms
	// address is the zero value if there are no CIDR ACLs, or if the client has no IP address.
	address netip.Addr
}

func (r *Rules) originOf(q Request) origin {
	o := origin{forms: hosts(q.Host)}
	if r.networks == 0 {
		return o
	}
	if ip, err := netip.ParseAddr(q.Host); err == nil {
		o.address = ip.Unmap().WithZone("")
	}
	return o
}

// has reports whether the host field of an ACL matches the client's address.
func (o *origin) has(host string) bool { return o.forms.has(host) || o.isIn(host) }

func (o *origin) isIn(host string) bool {
	if !o.address.IsValid() || !isNetwork(host) {
		return false
	}
	network, err := netip.ParsePrefix(host)
	return err == nil && network.Contains(o.address)
}

func isNetwork(host string) bool { return strings.Contains(host, "/") }

// IsForNetwork reports whether the ACL's host is a CIDR network, such as 10.0.0.0/8.
func (r Rule) IsForNetwork() bool { return isNetwork(r.Host) }

// whyInvalidHost explains why the host field of an ACL can match no client. It returns "" if the host is valid.
func whyInvalidHost(host string) string {
	if host == Wildcard {
		return ""
	}
	if isNetwork(host) {
		network, err := netip.ParsePrefix(host)
		switch {
		case err != nil:
			return "its host is not a network such as 10.0.0.0/8 or 2001:db8::/32"
		case network.Addr().Is4In6():
			return "clients with IPv4 are known by that address: write the network as 10.0.0.0/8"
		}
		return ""
	}
	ip, err := netip.ParseAddr(host)
	switch {
	case err != nil:
		return "its host is not an IP address, a network such as 10.0.0.0/8, or *; names are not looked up"
	case ip.IsUnspecified():
		return "no client has the address " + host + "; * stands for every host"
	case !hosts(host).has(host):
		return fmt.Sprintf("its host has to be written as %s", ip.Unmap())
	}
	return ""
}

// hostForms holds the strings with which the host field of an ACL can match one address. Unused elements are empty.
type hostForms [3]string

func (s hostForms) has(host string) bool {
	return host != "" && (host == s[0] || host == s[1] || host == s[2])
}

// hosts returns the host strings that match the address: Wildcard, the address itself, and for IPv6 also Java's
// long form.
func hosts(address string) hostForms {
	s := hostForms{Wildcard, address}
	if !strings.Contains(address, ":") {
		return s
	}
	ip, err := netip.ParseAddr(address)
	if err != nil {
		return s
	}
	ip = ip.Unmap()
	s[1] = ip.String()
	if ip.Is6() {
		s[2] = javaIPv6(ip)
	}
	return s
}

// javaIPv6 formats an IPv6 address as Java does, such as 0:0:0:0:0:0:0:1. ACLs that come from Apache Kafka use this
// form.
func javaIPv6(ip netip.Addr) string {
	b := ip.As16()
	var text strings.Builder
	for i := 0; i < len(b); i += 2 {
		if i > 0 {
			text.WriteByte(':')
		}
		text.WriteString(strconv.FormatUint(uint64(b[i])<<8|uint64(b[i+1]), 16))
	}
	if zone := ip.Zone(); zone != "" {
		text.WriteString("%" + zone)
	}
	return text.String()
}
