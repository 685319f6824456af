package controller_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
)

func TestCreatePartitions_RecordsTheFirstPartitionAdded(t *testing.T) {
	w := newWorld(t, 1)
	w.mustDo(controller.CreateTopics{Topics: []controller.NewTopic{{Name: "a", Partitions: 1, ReplicationFactor: 1}}})
	grow := func(count int) int {
		w.mustDo(controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: "a", Count: count}}})
		return int(w.image.TopicByName("a").FirstAdded)
	}
	if first, later := grow(4), grow(5); first != 1 || later != 1 {
		t.Errorf("the first added partition is %d, and then %d", first, later)
	}
}

// After `cluster recover`, a topic has fewer replicas until brokers join. A partition that is added meanwhile must not
// keep the low replication factor.
func TestCreatePartitions_APartitionAddedAfterARecoveryRegrowsToo(t *testing.T) {
	w := newWorld(t, 3)
	recovered := &meta.PartitionChange{Fields: meta.SetRegrow}
	recovered.TopicID, recovered.PartitionEpoch, recovered.Regrow = w.placed("a", 1), 1, 3
	w.apply([]meta.Record{recovered})
	w.mustDo(controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: "a", Count: 2}}})
	w.mustDo(controller.EnsureReplication{})
	if p := w.image.TopicByName("a").Partitions[1]; len(p.Replicas) != 3 {
		t.Errorf("the added partition has the replicas %v, and regrows to %d", p.Replicas, p.Regrow)
	}
}
