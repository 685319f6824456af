package node

import (
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/serving/admin"
)

// connectionChecks returns a health check if the broker is near or at a limit on connections.
func (n *Node) connectionChecks() []admin.Check {
	var u healthcheck.ConnectionUse
	u.Open, u.OfOneAddress = n.server.CountConnections()
	u.Limit, u.AddressLimit = n.connectionLimits()
	u.LimitedByFiles = u.Limit < n.broker.Settings().Connections
	if c := healthcheck.Connections(u); c.Reason != "" {
		return []admin.Check{c}
	}
	return nil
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
	limit, _ = n.connectionLimits()
	return list, limit
}
