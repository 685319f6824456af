package risk_test

import (
	"testing"

	"holdfast/internal/cluster/risk"
)

func TestTierFindings_ApplyOnlyToTieredTopics(t *testing.T) {
	r := risk.Assess(risk.Cluster{Topics: []risk.Topic{{Name: "a", IsTiered: true}, {Name: "b"}},
		TierFindings: []risk.Finding{{Level: risk.CanLose, Cause: risk.TierUnreadable}}})
	if r.Level != risk.CanLose || r.Topics[0].Level != risk.CanLose || r.Topics[1].Level == risk.CanLose {
		t.Errorf("%+v", r)
	}
}
