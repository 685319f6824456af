package meta_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func formerSamples() map[string]meta.Record {
	b := *samplesV2()["broker"].(*meta.Broker)
	b.Former = []meta.FormerDirectory{{ID: kafka.DirectoryID{6}, Starts: 300}, {ID: kafka.DirectoryID{7}}}
	return map[string]meta.Record{"broker": &b}
}

func TestFormer_WaitsForItsLevel(t *testing.T) {
	b := newBroker(1, 1)
	b.Former = []meta.FormerDirectory{{ID: kafka.DirectoryID{6}, Starts: 3}}
	for _, level := range []meta.FeatureLevel{meta.LevelDeletion - 1, meta.LevelDeletion} {
		_, _, err := meta.Empty().Apply(0, []meta.Record{&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: level}, b})
		if (err == nil) != (level == meta.LevelDeletion) {
			t.Errorf("at level %d: %v", level, err)
		}
	}
}
