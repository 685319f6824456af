package meta_test

import (
	"reflect"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func TestRestore_SkippedRangesWaitForTheirLevel(t *testing.T) {
	r := archiveSamples()["restore"].(*meta.Restore)
	r.SkipsDamage, r.GaveUpBy = true, "User:ann"
	r.Skipped = []meta.SkippedRange{{ID: kafka.TopicIDPartition{TopicID: topicID(3), Partition: 2}, From: 7, To: 900}}
	if back, err := meta.DecodeRecords(meta.AppendRecords(nil, []meta.Record{r})); err != nil || !reflect.DeepEqual(back[0], r) {
		t.Errorf("got %+v, %v", back, err)
	}
	if _, _, err := imageAt(t, meta.LevelTiering-1).Apply(1, []meta.Record{r}); err == nil {
		t.Error("the record does not wait for its level")
	}
}
