package meta_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func TestEarlierFork_WaitsForItsLevel(t *testing.T) {
	below, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelPauses - 1})
	change := &meta.PartitionChange{Fields: meta.SetForced}
	change.TopicID, change.PartitionEpoch = kafka.TopicID{1}, 1
	change.Forced = &meta.ForcedRecovery{LeaderEpoch: 9, Cut: 77, At: 1234567890123, Reason: "power", ForkedBefore: 4}
	golden(t, "forked", map[string]meta.Record{"partition-change": change, "partition": &meta.PartitionRecord{TopicID: change.TopicID,
		Replicas: []kafka.BrokerID{1}, Directories: []kafka.DirectoryID{{1}}, Forced: change.Forced}})
	if _, _, err := below.Apply(2, []meta.Record{change}); err == nil || !strings.Contains(err.Error(), "feature level") {
		t.Errorf("below the level: %v", err)
	}
}
