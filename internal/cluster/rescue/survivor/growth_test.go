package survivor_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Recovery keeps soft-deleted topics and ends all reassignments, both in the recovered cluster and in a copy of it.
func TestDecide_DeletedTopicsStayAndMovesEnd(t *testing.T) {
	old, again := kafka.TopicID{9}, kafka.TopicID{10}
	image := cluster(t, 4, meta.PartitionRecord{Replicas: ids(1, 2, 4, 3), ISR: ids(1, 2, 3), Adding: ids(4), Removing: ids(3)})
	moving := &meta.PartitionChange{Fields: meta.SetMove}
	moving.TopicID, moving.PartitionEpoch, moving.Move, moving.Narrowed = old, 1, meta.ReassignReplace, true
	partition, deletion := *image.TopicByID(old).Partitions[0].PartitionRecord, meta.Deletion{At: 5, Until: 9, Reused: true}
	partition.TopicID = again
	image, _, err := image.Apply(101, []meta.Record{&meta.FeatureLevelRecord{Level: meta.LevelUndelete}, moving,
		&meta.TopicLifecycle{ID: old, Name: meta.WithID("orders", old), Lifecycle: meta.Lifecycle{Deleted: &deletion}},
		&meta.TopicRecord{ID: again, Name: "orders", Directory: meta.WithID("orders", again)}, &partition,
		&meta.Config{Resource: meta.ClusterResource(), Key: config.ReplaceAfterKey, Value: new("-1")},
		&meta.Balancing{On: true}, &meta.Departure{Broker: 1, Stage: meta.Leaving}, &meta.Departure{Broker: 3, Stage: meta.Draining}})
	if err != nil {
		t.Fatal(err)
	}
	_, next := decide(t, image, survivor.Options{})
	copied, err := survivor.Copy(next, kafka.ClusterID{2})
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range []*meta.Image{next, copied} {
		hidden := i.TopicByID(old)
		if *hidden.Deleted != deletion || hidden.Dir() != "orders" || i.TopicByName("orders").Dir() != meta.WithID("orders", again) {
			t.Errorf("the topics are not what and where they were:\n%s", i)
		}
		if p := hidden.Partitions[0]; p.Leader != 1 || p.Regrow == 0 || p.Move != meta.NotPlanned || p.Narrowed {
			t.Errorf("the deleted topic goes on as %s", p)
		}
		if i.IsBalancing() || i.DepartureOf(1).Stage != meta.Staying || i.Config(meta.ClusterResource())[config.ReplaceAfterKey] != "-1" {
			t.Errorf("something would move by itself:\n%s", i)
		}
	}
}
