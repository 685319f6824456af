package broker_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// TestReconcile_TopicWithTheMetadataLogsName: an older controller has let it be made. It is
// not opened, holds nothing up, counts as no failure, and goes when it is deleted.
func TestReconcile_TopicWithTheMetadataLogsName(t *testing.T) {
	inBubble(t, func(r *rig) {
		good := r.create("orders", "1", self)
		p := *r.state(good).PartitionRecord
		bad := kafka.TopicID{77}
		p.TopicID = bad
		delta := r.controller.apply([]meta.Record{&meta.TopicRecord{ID: bad, Name: kafka.MetadataTopic}, &p})
		r.Changed(delta, r.controller.Image())
		r.applied(r.controller.Image().Offset())
		if got, code := r.ByName(kafka.MetadataTopic, 0); got != nil || code == kafka.ErrNone {
			t.Errorf("it is served: %v", code)
		}
		if n := len(r.Failed()); n != 0 || !r.IsWhole() {
			t.Errorf("%d partitions do not open, whole: %v", n, r.IsWhole())
		}
		r.partition(good)
		r.must(controller.DeleteTopics{Topics: []controller.TopicRef{{Name: kafka.MetadataTopic}}})
		if r.controller.Image().TopicByName(kafka.MetadataTopic) != nil {
			t.Error("it is still there")
		}
	})
}
