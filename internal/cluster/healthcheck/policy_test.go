package healthcheck_test

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

func TestPolicy_AnInvalidSettingIsAProblemAndAPauseAWarning(t *testing.T) {
	for key, well := range map[string]bool{config.RetentionMsKey: false, config.DeletionPausedKey: true} {
		checks := healthcheck.Policy(config.Default().InForce(map[string]string{key: "true"}, nil), meta.Empty(), nil)
		h := (&healthcheck.Cluster{Brokers: []healthcheck.Broker{{ID: 1, Checks: checks}}}).Health()
		if len(checks) != 1 || h.IsHealthy() != well {
			t.Errorf("%s=true: %+v", key, h.Findings)
		}
	}
}

func TestPolicy_FilesThatDifferAreNamedOnce(t *testing.T) {
	var c healthcheck.Cluster
	for id := range kafka.BrokerID(3) {
		c.Brokers = append(c.Brokers,
			healthcheck.Broker{ID: id, Checks: []finding.Finding{finding.DefaultsDiffer.New("they differ")}})
	}
	h := c.Health()
	if got := h.Of(finding.Warning); !slices.Equal(got, []string{"defaults: they differ"}) {
		t.Errorf("%q", got)
	}
}
