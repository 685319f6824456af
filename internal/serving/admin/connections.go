package admin

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"holdfast/internal/protocol/kafka"
)

// ConnectionsRoute returns a broker's open connections as a ConnectionReport. The query by=KEYS groups them by
// some of the ConnectionKeys only, as in by=user,address.
const ConnectionsRoute = "/v1/connections"

// ConnectionKeys returns the properties by which connections can be grouped.
func ConnectionKeys() []string { return []string{"client", "user", "address"} }

const (
	// connectionGroupsMax limits the groups in a ConnectionReport.
	connectionGroupsMax = 1000
	// idleAfter is how long a connection must go without a request to count as idle.
	idleAfter = time.Minute
)

// Connection describes one open connection.
type Connection struct {
	ClientID          string
	User              kafka.Principal
	Address           string
	BytesIn, BytesOut int64
	Idle              time.Duration // Idle is the time since the latest request.
}

// ConnectionReport describes the open connections of one broker, including those from other brokers.
type ConnectionReport struct {
	Broker kafka.BrokerID `json:"broker"`
	Open   int            `json:"connections"`
	// Limit is max.connections, or less if the limit of open files allows fewer connections.
	Limit int `json:"max_connections"`
	// Groups is sorted by the number of connections, the largest first. Omitted counts the groups beyond the first
	// 1,000.
	Groups  []ConnectionGroup `json:"groups"`
	Omitted int               `json:"omitted_groups"`
}

// ConnectionGroup sums up the connections that have the same client id, user and address. A property by which the
// connections were not grouped is empty.
type ConnectionGroup struct {
	ClientID    string          `json:"client_id"`
	User        kafka.Principal `json:"user"`
	Address     string          `json:"address"`
	Connections int             `json:"connections"`
	Idle        int             `json:"idle_connections"` // Idle counts the connections without a request in the last minute.
	// BytesIn and BytesOut count what the broker has received and sent on these connections since they were opened.
	BytesIn  int64 `json:"bytes_in"`
	BytesOut int64 `json:"bytes_out"`
}

// connections answers ConnectionsRoute.
func connections(o Options) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		by := ConnectionKeys()
		if text := r.URL.Query().Get("by"); text != "" {
			by = strings.Split(text, ",")
		}
		if slices.ContainsFunc(by, func(key string) bool { return !slices.Contains(ConnectionKeys(), key) }) {
			http.Error(w, fmt.Sprintf("%v: by takes %s", ErrBadQuery, strings.Join(ConnectionKeys(), ", ")), http.StatusBadRequest)
			return
		}
		list, limit := o.Connections()
		groups := groupConnections(list, by)
		shown := min(len(groups), connectionGroupsMax)
		answer(w, ConnectionReport{Broker: o.Brief().Broker, Open: len(list), Limit: limit, Groups: groups[:shown],
			Omitted: len(groups) - shown})
	}
}

// groupConnections sums up the connections that agree in the properties `by`. The result is sorted by the number
// of connections, the largest first, and is never nil.
func groupConnections(list []Connection, by []string) []ConnectionGroup {
	groups := map[ConnectionGroup]ConnectionGroup{}
	for _, c := range list {
		var key ConnectionGroup
		if slices.Contains(by, "client") {
			key.ClientID = c.ClientID
		}
		if slices.Contains(by, "user") {
			key.User = c.User
		}
		if slices.Contains(by, "address") {
			key.Address = c.Address
		}
		g := cmp.Or(groups[key], key)
		g.Connections, g.BytesIn, g.BytesOut = g.Connections+1, g.BytesIn+c.BytesIn, g.BytesOut+c.BytesOut
		if c.Idle >= idleAfter {
			g.Idle++
		}
		groups[key] = g
	}
	sorted := slices.AppendSeq([]ConnectionGroup{}, maps.Values(groups))
	slices.SortFunc(sorted, func(x, y ConnectionGroup) int {
		return cmp.Or(y.Connections-x.Connections, cmp.Compare(x.ClientID, y.ClientID), cmp.Compare(x.User, y.User),
			cmp.Compare(x.Address, y.Address))
	})
	return sorted
}
