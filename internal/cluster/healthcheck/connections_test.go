package healthcheck_test

import (
	"math"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
)

func TestConnections_WarnBeforeTheLimitAndNameIt(t *testing.T) {
	type use = healthcheck.ConnectionUse
	const none = math.MaxInt32
	for _, c := range []struct {
		use       use
		isProblem bool
		want      string
	}{
		{use{Open: 79, Limit: 100, OfOneAddress: 79, AddressLimit: none}, false, ""},
		{use{Open: 80, Limit: 100, AddressLimit: none}, false, "80 connections are open, and max.connections is 100"},
		{use{Open: 100, Limit: 100, AddressLimit: none}, true, "new clients are refused: 100 connections are open, and max.connections"},
		{use{Open: 104, Limit: 100, LimitedByFiles: true, AddressLimit: none}, true, "the limit of open files (ulimit -n) allows 100"},
		{use{Open: 9, Limit: 100, OfOneAddress: 8, AddressLimit: 10}, false, "one address has 8 connections"},
		{use{Open: 90, Limit: 100, OfOneAddress: 10, AddressLimit: 10}, false, "new clients from one address are refused"},
	} {
		got := healthcheck.Connections(c.use)
		if got.Severity == finding.NotReady || got.Severity.IsUnhealthy() != c.isProblem || !strings.Contains(got.Text, c.want) ||
			(got.Text == "") != (c.want == "") {
			t.Errorf("%+v: got %+v, want %q", c.use, got, c.want)
		}
	}
}

// A broker that answers only through another broker takes one line, and its replicas count as in sync.
func TestHealth_ARelayedBrokerIsNotAbsent(t *testing.T) {
	atLimit := healthcheck.Connections(healthcheck.ConnectionUse{Open: 5, Limit: 5})
	for want, b := range map[string]healthcheck.Broker{
		"broker 2, connections: new clients are refused": {Listens: true, Checks: []finding.Finding{atLimit}},
		"answers the other brokers, but not this client": {Listens: true},
		"with `holdfast doctor connect`":                 {Listens: true},
		"The broker is running: check its advertised":    {},
	} {
		b.ID, b.Address, b.Relayed = 2, "b:2", true
		c := healthcheck.Cluster{Brokers: []healthcheck.Broker{b}, Partitions: numbered(part(1, 1, 2, 3), part(2, 1, 2, 3))}
		h := c.Health()
		if got := h.Of(finding.Problem); len(got) != 1 || !strings.Contains(got[0], want) || h.UnderReplicated+h.Leaderless > 0 {
			t.Errorf("got %+v, want %q", h, want)
		}
	}
}

func TestConnections_TheAddressNearestToItsLimitCounts(t *testing.T) {
	var u healthcheck.ConnectionUse
	for count, limit := range map[int]int{50: 1000, 9: 10, 1: 0} {
		u.AddAddress(count, limit)
	}
	if u.OfOneAddress != 9 || u.AddressLimit != 10 {
		t.Errorf("%+v", u)
	}
}
