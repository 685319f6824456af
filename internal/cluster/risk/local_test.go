package risk_test

import (
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
)

func TestApartFromMachine_HidesNothingElse(t *testing.T) {
	local := cluster(risk.Localhost, risk.Localhost, risk.Localhost)
	unknown := func(c *risk.Cluster, _ *risk.Topic, _ *risk.Partition) { c.Unknown = []string{"a broker is silent"} }
	for name, x := range map[string]struct {
		cluster risk.Cluster
		isLocal bool
		level   finding.Severity
	}{
		"defaults":     {with(local, ids{1, 2, 3}), true, finding.Safe},
		"one replica":  {with(local, ids{1}), true, finding.CanLose},
		"a doubt":      {with(local, ids{1, 2, 3}, unknown), true, finding.Unknown},
		"a named host": {with(cluster("a", "a", "a"), ids{1, 2, 3}), false, finding.CanLose},
	} {
		whole := risk.Assess(x.cluster)
		rest, isLocal := whole.WithoutLocalhost()
		if isLocal != x.isLocal || rest.Level != x.level || rest.Topics[0].Level != x.level {
			t.Errorf("%s: local %t, %+v", name, isLocal, rest)
		}
		if whole.Level != finding.CanLose || whole.Topics[0].Level != finding.CanLose {
			t.Errorf("%s: the whole report has changed: %+v", name, whole)
		}
	}
}
