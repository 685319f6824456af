package config

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// AddressLimitsKey is the setting that replaces max.connections.per.ip for single addresses.
const AddressLimitsKey = "max.connections.per.ip.overrides"

// ParseAddressLimits parses the value of AddressLimitsKey. It returns the valid entries even with an error, because
// older versions stored the setting unchecked. For the same reason the key has no Rule: a stored value that breaks
// a Rule pauses retention.
func ParseAddressLimits(text string) (limits map[netip.Addr]int, err error) {
	limits = map[netip.Addr]int{}
	for i, entry := range splitList(text) {
		colon := strings.LastIndexByte(entry, ':')
		addresses := limitedAddresses(strings.Trim(entry[:max(colon, 0)], " []"))
		limit, badCount := strconv.ParseUint(strings.TrimSpace(entry[colon+1:]), 10, 31)
		if len(addresses) == 0 || badCount != nil {
			err = fmt.Errorf("entry %d must be an IP address and a count, such as 10.0.0.7:100; host names are not resolved", i+1)
			continue
		}
		for _, address := range addresses {
			limits[address] = int(limit)
		}
	}
	return limits, err
}

func limitedAddresses(host string) []netip.Addr {
	if host == "localhost" {
		return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}
	}
	if address, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{address.Unmap().WithZone("")}
	}
	return nil
}

// ConnectionsFrom returns how many connections may be open from the IP address.
func (l *Limits) ConnectionsFrom(ip string) int {
	if address, err := netip.ParseAddr(ip); err == nil {
		if limit, found := l.addressLimits[address.Unmap().WithZone("")]; found {
			return limit
		}
	}
	return l.ConnectionsPerIP
}
