package meta_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
)

func TestAddedPartitions_Golden(t *testing.T) {
	golden(t, "guards", map[string]meta.Record{"added-partitions": &meta.AddedPartitions{ID: topicID(3), First: 300}})
}

func TestAddedPartitions_WaitForTheirLevelAndSurviveASnapshot(t *testing.T) {
	grown := []meta.Record{&meta.AddedPartitions{ID: topicID(1), First: 1}, newPartition(topicID(1), 1)}
	i, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelGuards - 1},
		&meta.TopicRecord{ID: topicID(1), Name: "a"}, newPartition(topicID(1), 0))
	if _, _, err := i.Apply(2, grown); err == nil {
		t.Error("the record is applied below its level")
	}
	i, _ = mustApply(t, i, 2, &meta.FeatureLevelRecord{Level: meta.LevelGuards})
	i, _ = mustApply(t, i, 3, grown...)
	if again, _ := mustApply(t, meta.Empty(), 3, i.Records()...); again.TopicByName("a").FirstAdded != 1 {
		t.Errorf("after a snapshot:\n%s", again)
	}
	if _, _, err := i.Apply(4, []meta.Record{&meta.AddedPartitions{ID: topicID(1), First: 2}}); err == nil {
		t.Error("a second record moves the first added partition")
	}
}
