package broker

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// A replica that is copied anew sets its old log aside. The broker must never delete that old copy by itself if it may hold the
// last copy of a record: after a later forced recovery, after records were recorded as lost, or if the topic is unknown.
func TestIsKeptForGood_KeepsAnOldCopyThatMayHoldLostRecords(t *testing.T) {
	const setAsideIn kafka.LeaderEpoch = 5
	orders := kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}
	lost := &meta.Incident{Cause: meta.RecordsDeclaredLost, Partitions: 1, Ranges: []meta.Range{{Topic: "orders", To: 5}}}
	for _, c := range []struct {
		name   string
		id     kafka.TopicIDPartition
		forced *meta.ForcedRecovery
		loss   *meta.Incident
		want   bool
	}{
		{name: "the partition has lost nothing", id: orders},
		{name: "the metadata does not know the topic", id: kafka.TopicIDPartition{TopicID: kafka.TopicID{2}}, want: true},
		{name: "a recovery was forced earlier", id: orders, forced: &meta.ForcedRecovery{LeaderEpoch: setAsideIn - 1}},
		{name: "a recovery was forced in the same leader epoch", id: orders, forced: &meta.ForcedRecovery{LeaderEpoch: setAsideIn}},
		{name: "a recovery was forced later", id: orders, forced: &meta.ForcedRecovery{LeaderEpoch: setAsideIn + 1}, want: true},
		{name: "records were recorded as lost", id: orders, loss: lost, want: true},
	} {
		replicas := []kafka.BrokerID{1}
		records := append(controller.Found(kafka.ClusterID{1}, meta.FeatureLevelMax), &meta.TopicRecord{ID: orders.TopicID, Name: "orders"},
			&meta.PartitionRecord{TopicID: orders.TopicID, Replicas: replicas, ISR: replicas, Directories: make([]kafka.DirectoryID, 1),
				Leader: 1, LeaderEpoch: setAsideIn + 1, MinISR: 1, LowestMinISR: 1, TargetReplicas: 1, Forced: c.forced})
		if c.loss != nil {
			records = append(records, c.loss)
		}
		image, _, err := meta.Empty().Apply(meta.Empty().Offset()+1, records)
		if err != nil {
			t.Fatal(err)
		}
		b := &Broker{}
		b.mu.last, b.mu.begun = image, image
		if got := b.isKeptPermanently(c.id, setAsideIn); got != c.want {
			t.Errorf("%s: the old copy is kept: %t, want %t", c.name, got, c.want)
		}
	}
}
