package risk_test

import (
	"testing"

	"holdfast/internal/cluster/risk"
)

func TestApartFromMachine_HidesNothingElse(t *testing.T) {
	local := cluster(risk.Localhost, risk.Localhost, risk.Localhost)
	unknown := func(c *risk.Cluster, _ *risk.Topic, _ *risk.Partition) { c.Unknown = []string{"a broker is silent"} }
	for name, x := range map[string]struct {
		cluster risk.Cluster
		isLocal bool
		level   risk.Level
	}{
		"defaults":     {with(local, ids{1, 2, 3}), true, risk.Safe},
		"one replica":  {with(local, ids{1}), true, risk.CanLose},
		"a doubt":      {with(local, ids{1, 2, 3}, unknown), true, risk.Unknown},
		"a named host": {with(cluster("a", "a", "a"), ids{1, 2, 3}), false, risk.CanLose},
	} {
		whole := risk.Assess(x.cluster)
		rest, isLocal := whole.WithoutLocalhost()
		if isLocal != x.isLocal || rest.Level != x.level || rest.Topics[0].Level != x.level {
			t.Errorf("%s: local %t, %+v", name, isLocal, rest)
		}
		if whole.Level != risk.CanLose || whole.Topics[0].Level != risk.CanLose {
			t.Errorf("%s: the whole report has changed: %+v", name, whole)
		}
	}
}
