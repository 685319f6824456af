package policy_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/policy"
	"holdfast/internal/protocol/kafka"
)

func TestStalls_OnlyAnOlderBrokerInPageCacheModeHoldsALeaderUp(t *testing.T) {
	cached, synced := policy.Values{"durability": "page-cache"}, policy.Values{"durability": "fsync"}
	for name, c := range map[string]struct {
		older, newer policy.BrokerValues
		cluster      policy.Values
		stalls       bool
	}{
		"its file":                   {older: policy.BrokerValues{File: cached}, stalls: true},
		"its own value":              {older: policy.BrokerValues{Dynamic: cached}, cluster: synced, stalls: true},
		"the other's own value":      {newer: policy.BrokerValues{Dynamic: synced}, cluster: cached, stalls: true},
		"the newer one syncs anyway": {newer: policy.BrokerValues{File: cached}},
		"both files":                 {older: policy.BrokerValues{File: cached}, newer: policy.BrokerValues{File: cached}},
		"the cluster outranks files": {older: policy.BrokerValues{File: cached}, newer: policy.BrokerValues{File: synced}, cluster: cached},
		"after the advice":           {older: policy.BrokerValues{File: cached, Dynamic: synced}, cluster: cached},
	} {
		c.older.ID, c.newer.ID = 1, 2
		d := policy.Defaults{Cluster: c.cluster, Hosts: []policy.BrokerValues{c.older, c.newer}}
		said := strings.Join(d.DurabilityWarnings(func(id kafka.BrokerID) bool { return id == 1 }), "\n")
		if (said != "") != c.stalls || c.stalls && !strings.Contains(said, "`holdfast cluster config set durability=fsync --broker 1`") {
			t.Errorf("%s: %q", name, said)
		}
	}
}
