package survivor_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/protocol/kafka"
)

func TestDecide_OneEntryInTheLossLedger(t *testing.T) {
	image := cluster(t, 3,
		meta.PartitionRecord{Replicas: ids(1, 2, 3), ISR: ids(2, 1)},
		meta.PartitionRecord{Replicas: ids(2, 1, 3), ISR: ids(2, 3)}, // the survivor is not in the ISR
		meta.PartitionRecord{Replicas: ids(2, 3), ISR: ids(2, 3)},    // the survivor has no replica
	)
	o := survivor.Options{High: func(kafka.TopicIDPartition) kafka.Offset { return 77 }}
	if _, next := decide(t, image, o); next.LastIncident() != 0 {
		t.Errorf("below the level: %v", next.Incidents())
	}
	image, _, err := image.Apply(image.Offset()+1, []meta.Record{&meta.FeatureLevelRecord{Level: meta.LevelDeletion}})
	if err != nil {
		t.Fatal(err)
	}
	_, next := decide(t, image, o)
	const want = `without brokers [2 3]", 2 partitions [orders-1 from offset 77 orders-0 from offset 77]`
	if all := next.Losses(); len(all) != 1 || all[0].Cause != meta.ClusterRecovered || !strings.HasSuffix(all[0].String(), want) {
		t.Errorf("%v", all)
	}
}
