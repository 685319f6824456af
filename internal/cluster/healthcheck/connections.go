package healthcheck

import (
	"fmt"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/units"
)

// connectionsWarnPercent is how much of a connection limit must be in use for a warning.
const connectionsWarnPercent = 80

// ConnectionUse compares a broker's open connections with its limits.
type ConnectionUse struct {
	Open, Limit int
	// LimitedByFiles is true if the limit of open files has lowered Limit below max.connections.
	LimitedByFiles bool
	// OfOneAddress counts the connections of the address that is nearest to its limit. AddressLimit is that limit:
	// max.connections.per.ip, or the address's override.
	OfOneAddress, AddressLimit int
}

// AddAddress records an address if it is nearer to its limit than those before. An address with the limit 0 is
// refused on purpose, and needs no warning.
func (u *ConnectionUse) AddAddress(count, limit int) {
	if limit > 0 && int64(count)*int64(u.AddressLimit) >= int64(u.OfOneAddress)*int64(limit) {
		u.OfOneAddress, u.AddressLimit = count, limit
	}
}

// Connections returns a problem if the broker refuses all new clients, and a warning if the broker is near a limit
// or refuses only one address. The check names no client, because /readyz shows it without a login. The broker
// stays ready, because it still replicates and serves the clients that it has.
func Connections(u ConnectionUse) (c finding.Finding) {
	const advice = ". `holdfast cluster connections` shows which clients hold them"
	isNear := func(count, limit int) bool { return int64(count)*100 >= int64(limit)*connectionsWarnPercent }
	u.AddressLimit = max(u.AddressLimit, 1) // It is 0 if only some addresses are admitted, and none of them is connected.
	limit := fmt.Sprintf("max.connections is %d", u.Limit)
	if u.LimitedByFiles {
		limit = fmt.Sprintf("the limit of open files (ulimit -n) allows %d", u.Limit)
	}
	switch {
	case u.Open >= u.Limit:
		c = finding.ConnectionLimit.Newf(
			"new clients are refused: %s open, and %s. Replication and connected clients go on",
			units.PluralAs(u.Open, "connection is", "connections are"), limit)
	case u.OfOneAddress >= u.AddressLimit:
		c = finding.ManyConnections.Newf(
			"new clients from one address are refused: it has %s, and max.connections.per.ip is %d",
			units.Plural(u.OfOneAddress, "connection"), u.AddressLimit)
	case isNear(u.Open, u.Limit):
		c = finding.ManyConnections.Newf("%s open, and %s. At the limit, new clients are refused",
			units.PluralAs(u.Open, "connection is", "connections are"), limit)
	case isNear(u.OfOneAddress, u.AddressLimit):
		c = finding.ManyConnections.Newf("one address has %s, and max.connections.per.ip is %d. At the limit, its new clients "+
			"are refused", units.Plural(u.OfOneAddress, "connection"), u.AddressLimit)
	default:
		return c
	}
	c.Text += advice
	return c
}
