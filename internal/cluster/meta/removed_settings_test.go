package meta_test

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/meta"
)

func removedSample() *meta.RemovedSettings {
	return &meta.RemovedSettings{ID: topicID(1), List: []meta.RemovedSetting{
		{Key: "retention.groups", Value: "audit,billing", Until: 1234567890123}, {Key: "retention.ms", Value: "-1", Until: 1234567899999}}}
}

func TestRemovedSettings_Golden(t *testing.T) {
	golden(t, "removed", map[string]meta.Record{"removed-settings": removedSample(), "released": &meta.RemovedSettings{ID: topicID(1)}})
}

func TestRemovedSettings_WaitForTheirLevelAndSurviveASnapshot(t *testing.T) {
	i, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelRemovedSettings - 1},
		&meta.TopicRecord{ID: topicID(1), Name: "a"}, newPartition(topicID(1), 0))
	if _, _, err := i.Apply(2, []meta.Record{removedSample()}); err == nil {
		t.Error("the record is applied below its level")
	}
	i, _ = mustApply(t, i, 2, &meta.FeatureLevelRecord{Level: meta.LevelRemovedSettings}, removedSample())
	again, _ := mustApply(t, meta.Empty(), 2, i.Records()...)
	if !slices.Equal(again.TopicByName("a").Removed, removedSample().List) || !again.Served().HasRemovedSettings() {
		t.Errorf("after a snapshot:\n%s", again)
	}
	released, _ := mustApply(t, i, 3, &meta.RemovedSettings{ID: topicID(1)})
	if released.Served().HasRemovedSettings() || len(meta.Difference(i, released).TopicIDs()) != 1 {
		t.Errorf("a broker that gets a snapshot misses the release:\n%s", released)
	}
}
