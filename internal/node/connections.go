package node

import (
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/serving/admin"
)

// connectionChecks returns a health check if the broker is near or at a limit on connections.
func (n *Node) connectionChecks() []finding.Finding {
	settings := n.broker.Settings()
	open, byAddress := n.server.CountConnections()
	u := healthcheck.ConnectionUse{Open: open}
	u.Limit, u.AddressLimit = n.connectionLimits("")
	for ip, count := range byAddress {
		u.AddAddress(count, settings.ConnectionsFrom(ip))
	}
	u.LimitedByFiles = u.Limit < settings.Connections
	return finding.Found(healthcheck.Connections(u))
}

// openConnections returns the open connections and their limit, or nothing while the broker starts. It implements
// admin.Options.Connections.
func (n *Node) openConnections() (list []admin.Connection, limit int) {
	if !n.built.Load() {
		return nil, 0
	}
	for _, c := range n.server.Connections() {
		list = append(list, admin.Connection(c))
	}
	limit, _ = n.connectionLimits("")
	return list, limit
}
