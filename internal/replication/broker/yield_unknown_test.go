package broker_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
)

// A broker that is stopping may still host a partition that the newest metadata no longer has. It skips that partition.
func TestEndWeakAcks_SkipsAPartitionThatTheMetadataLacks(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := r.create("a", "2", 1, 2, 3)
		if !r.ackedAlone(id) {
			t.Fatal("a write with acks=1 was not acknowledged")
		}
		broken := reach.Broken{reach.PairOf(self, 2)}
		if holding := r.EndWeakAcks(meta.Empty(), broken); len(holding) != 0 {
			t.Errorf("by metadata without the topic, the broker lists %v", holding)
		}
		if holding := r.EndWeakAcks(r.controller.Image(), broken); len(holding) != 1 {
			t.Errorf("by metadata with the topic, the broker lists %v, want its partition", holding)
		}
	})
}
