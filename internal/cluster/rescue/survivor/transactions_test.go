package survivor_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/protocol/kafka"
)

func TestDecide_WhichCopiesTransactionsGoBy(t *testing.T) {
	old := cluster(t, 4,
		meta.PartitionRecord{Replicas: ids(1, 2, 3), ISR: ids(2, 1)},
		meta.PartitionRecord{Replicas: ids(1, 2, 3), ISR: ids(2, 3)},
		meta.PartitionRecord{Replicas: ids(1, 2, 3), ISR: ids(2, 1), Forced: &meta.ForcedRecovery{LeaderEpoch: 7, Reason: "earlier"}})
	image, _, err := old.Apply(101, []meta.Record{&meta.FeatureLevelRecord{Level: meta.LevelKeepsKnown}})
	if err != nil {
		t.Fatal(err)
	}
	now := founding.FirstLeaderEpoch() + 1
	type epochs [3]kafka.LeaderEpoch
	for name, c := range map[string]struct {
		image  *meta.Image
		o      survivor.Options
		lostAt epochs
	}{
		"alone":           {image, survivor.Options{}, epochs{0, now, 7}},
		"below the level": {old, survivor.Options{}, epochs{now, now, now}},
		"with another":    {image, survivor.Options{Others: ids(4)}, epochs{now, now, now}},
		"stale":           {image, survivor.Options{MayLack: func(kafka.TopicIDPartition) bool { return true }}, epochs{now, now, now}},
	} {
		_, next := decide(t, c.image, c.o)
		for i, p := range next.TopicByName("orders").Partitions {
			if got := p.Forced.LostAt(); got != c.lostAt[i] {
				t.Errorf("%s: partition %d has lost records at epoch %d, want %d", name, i, got, c.lostAt[i])
			}
		}
	}
}
