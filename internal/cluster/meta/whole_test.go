package meta_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func TestWholeRecovery_WaitsForItsLevel(t *testing.T) {
	below, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelDemotion})
	p := meta.PartitionRecord{TopicID: kafka.TopicID{1}, Replicas: []kafka.BrokerID{1}, Directories: []kafka.DirectoryID{{1}}}
	p.Forced = &meta.ForcedRecovery{LeaderEpoch: 9, Cut: 77, At: 1234567890123, Reason: "fire", Whole: true, LostBefore: 4}
	change := &meta.PartitionChange{Fields: meta.SetForced}
	change.TopicID, change.PartitionEpoch, change.Forced = p.TopicID, p.PartitionEpoch+1, p.Forced
	golden(t, "whole", map[string]meta.Record{"partition": &p, "partition-change": change})
	if _, _, err := below.Apply(2, []meta.Record{change}); err == nil || !strings.Contains(err.Error(), "feature level") {
		t.Errorf("below the level: %v", err)
	}
}
