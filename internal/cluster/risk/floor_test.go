package risk_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/config"
)

func TestAssess_ListsTopicsBelowTheFloor(t *testing.T) {
	for _, c := range []struct {
		floor    config.Floor
		commands string
	}{
		{config.Floor{}, ""},
		{config.Floor{Replicas: 3, MinISR: 2, Fsync: true, Acks: config.AcksUpgraded}, ""},
		{config.Floor{Replicas: 5}, "holdfast topic alter t -r 5; holdfast cluster health --wait 10m"},
		{config.Floor{MinISR: 3}, "holdfast topic alter t -r 4; holdfast cluster health --wait 10m; " +
			"holdfast topic alter t --set min.insync.replicas=3"},
		{config.Floor{Acks: config.AcksAllOnly}, "holdfast topic alter t --set acks.policy=reject"},
	} {
		facts := with(cluster("a", "b", "c"), ids{1, 2, 3})
		facts.Floor = c.floor
		found, got := risk.Assess(facts).Topics[0].Findings, ""
		if at := slices.IndexFunc(found, func(f finding.Finding) bool { return f.Kind == finding.BelowFloor }); at >= 0 {
			got = strings.Join(found[at].Commands, "; ")
		}
		if got != c.commands || (got == "") != (len(found) == 0) {
			t.Errorf("%+v: %+v", c.floor, found)
		}
	}
}

func TestAssess_ProposesNoMinISRThatTheFloorRefuses(t *testing.T) {
	facts := three(func(c *risk.Cluster, _ *risk.Topic, p *risk.Partition) { c.Floor.MinISR, p.MinISR = 3, 3 })
	if found := risk.Assess(facts).Topics[0].Findings; len(found) != 1 || found[0].Commands[0] != "holdfast topic alter t -r 4" {
		t.Errorf("%+v", found)
	}
}
