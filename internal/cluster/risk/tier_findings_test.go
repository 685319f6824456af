package risk_test

import (
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
)

func TestTierFindings_ApplyOnlyToTieredTopics(t *testing.T) {
	r := risk.Assess(risk.Cluster{Topics: []risk.Topic{{Name: "a", IsTiered: true}, {Name: "b"}},
		TierFindings: []finding.Finding{finding.TierUnreadable.With(finding.Finding{Severity: finding.CanLose})}})
	if r.Level != finding.CanLose || r.Topics[0].Level != finding.CanLose || r.Topics[1].Level == finding.CanLose {
		t.Errorf("%+v", r)
	}
}
