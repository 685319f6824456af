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
	"holdfast/internal/serving/report"
)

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

// connections answers ConnectionsRoute.
func connections(o Options) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		by := report.ConnectionKeys()
		if text := r.URL.Query().Get("by"); text != "" {
			by = strings.Split(text, ",")
		}
		if slices.ContainsFunc(by, func(key string) bool { return !slices.Contains(report.ConnectionKeys(), key) }) {
			http.Error(w, fmt.Sprintf("%v: by takes %s", ErrBadQuery, strings.Join(report.ConnectionKeys(), ", ")), http.StatusBadRequest)
			return
		}
		list, limit := o.Connections()
		open, user := len(list), r.URL.Query().Get("user")
		if user != "" {
			list = slices.DeleteFunc(list, func(c Connection) bool { return string(c.User) != user && string(c.User) != "User:"+user })
		}
		groups := groupConnections(list, by)
		shown := min(len(groups), connectionGroupsMax)
		answer(w, report.ConnectionReport{Broker: o.Brief().Broker, Open: open, Limit: limit, OfUser: user, Groups: groups[:shown],
			Omitted: len(groups) - shown})
	}
}

// groupConnections sums up the connections that agree in the properties `by`. The result is sorted by the number
// of connections, the largest first, and is never nil.
func groupConnections(list []Connection, by []string) []report.ConnectionGroup {
	groups := map[report.ConnectionGroup]report.ConnectionGroup{}
	for _, c := range list {
		var key report.ConnectionGroup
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
		if report.IsBroker(c.User) {
			g.FromBrokers++
		}
		groups[key] = g
	}
	sorted := slices.AppendSeq([]report.ConnectionGroup{}, maps.Values(groups))
	slices.SortFunc(sorted, func(x, y report.ConnectionGroup) int {
		return cmp.Or(y.Connections-x.Connections, cmp.Compare(x.ClientID, y.ClientID), cmp.Compare(x.User, y.User),
			cmp.Compare(x.Address, y.Address))
	})
	return sorted
}
