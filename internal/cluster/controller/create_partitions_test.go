package controller_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
)

func TestCreatePartitions_RecordsTheFirstPartitionAddedAtItsLevel(t *testing.T) {
	w := levelled(t, meta.LevelGuards-1, meta.FeatureLevelMax)
	w.mustDo(controller.CreateTopics{Topics: []controller.NewTopic{{Name: "a", Partitions: 1, ReplicationFactor: 1}}})
	grow := func(count int) int {
		w.mustDo(controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: "a", Count: count}}})
		return int(w.image.TopicByName("a").FirstAdded)
	}
	if first := grow(2); first != 0 {
		t.Errorf("below the level, the first added partition is %d", first)
	}
	w.mustDo(controller.FinalizeLevel{Level: meta.LevelGuards})
	if first, later := grow(4), grow(5); first != 2 || later != 2 {
		t.Errorf("the first added partition is %d, and then %d", first, later)
	}
}

// After `cluster recover`, a topic has fewer replicas until brokers join. A partition that is added meanwhile must not
// keep the low replication factor.
func TestCreatePartitions_APartitionAddedAfterARecoveryRegrowsToo(t *testing.T) {
	w := levelled(t, meta.FeatureLevelMax, meta.FeatureLevelMax, meta.FeatureLevelMax, meta.FeatureLevelMax)
	recovered := &meta.PartitionChange{Fields: meta.SetRegrow}
	recovered.TopicID, recovered.PartitionEpoch, recovered.Regrow = w.placed("a", 1), 1, 3
	w.apply([]meta.Record{recovered})
	w.mustDo(controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: "a", Count: 2}}})
	w.mustDo(controller.EnsureReplication{})
	if p := w.image.TopicByName("a").Partitions[1]; len(p.Replicas) != 3 {
		t.Errorf("the added partition has the replicas %v, and regrows to %d", p.Replicas, p.Regrow)
	}
}
