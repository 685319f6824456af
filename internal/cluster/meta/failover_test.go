package meta_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
)

func failoverSamples() map[string]meta.Record {
	return map[string]meta.Record{
		"link":      &meta.Link{Name: "main", Source: "a", Rounds: 7, RoundAt: 1234567890123, SourcePaused: true, FormerPattern: "shop.*"},
		"departure": &meta.Departure{Broker: 1, Stage: meta.Leaving, Retains: true},
	}
}

func TestFailover_Golden(t *testing.T) { golden(t, "failover", failoverSamples()) }

func TestFailover_RecordsWaitForTheirLevelAndSurviveASnapshot(t *testing.T) {
	for name, r := range failoverSamples() {
		i, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelFailover - 1})
		if _, _, err := i.Apply(2, []meta.Record{r}); err == nil {
			t.Errorf("%s is applied below its level", name)
		}
		i, _ = mustApply(t, i, 2, &meta.FeatureLevelRecord{Level: meta.LevelFailover}, r)
		if again, _ := mustApply(t, meta.Empty(), 2, i.Records()...); again.String() != i.String() {
			t.Errorf("%s after a snapshot:\n%s\nwant:\n%s", name, again, i)
		}
	}
}
