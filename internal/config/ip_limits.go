package config

import (
	"errors"
	"net/netip"
	"strconv"
	"strings"
)

// AddressLimitsKey is the setting that replaces max.connections.per.ip for single addresses.
const AddressLimitsKey = "max.connections.per.ip.overrides"

// parseAddressLimits parses the value of AddressLimitsKey, and returns the entries that it skips. The key has no Rule,
// because older versions stored it unchecked, and a stored value that breaks a Rule pauses retention.
func parseAddressLimits(text string) (limits map[netip.Addr]int, skipped []string) {
	limits = map[netip.Addr]int{}
	for _, entry := range splitList(text) {
		colon := strings.LastIndexByte(entry, ':')
		addresses := limitedAddresses(strings.Trim(entry[:max(colon, 0)], " []"))
		limit, badCount := strconv.ParseUint(strings.TrimSpace(entry[colon+1:]), 10, 31)
		if len(addresses) == 0 || badCount != nil {
			skipped = append(skipped, entry)
			continue
		}
		for _, address := range addresses {
			limits[address] = int(limit)
		}
	}
	return limits, skipped
}

// CheckAddressLimits refuses a value of AddressLimitsKey that is meant to keep a host out, but would not.
func CheckAddressLimits(text string) error {
	_, skipped := parseAddressLimits(text)
	for _, entry := range skipped {
		if isZero(entry[strings.LastIndexByte(entry, ':')+1:]) {
			return errors.New("host names are not resolved, so a host with the limit 0 would get in; give its IP address")
		}
	}
	return nil
}

// CheckAdmitsClients refuses max.connections.per.ip=0 without an override, as Kafka does.
func (l *Limits) CheckAdmitsClients() *ValueError {
	if l.ConnectionsPerIP > 0 || len(l.addressLimits) > 0 {
		return nil
	}
	return &ValueError{Key: "max.connections.per.ip", Value: "0",
		Cause: "no client could connect; list the clients' IP addresses in " + AddressLimitsKey + ", or remove this limit"}
}

// warnAddressLimits adds a warning to the finding `f` if it is about AddressLimitsKey, and some entries have no effect.
func warnAddressLimits(f *Finding) {
	if f.Key != AddressLimitsKey {
		return
	}
	if _, skipped := parseAddressLimits(f.Value); len(skipped) > 0 {
		f.Text = "warning: some entries are ignored; host names are not resolved, so write each like 10.0.0.7:100"
	}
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
