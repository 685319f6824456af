package broker

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
)

// TestSurrender_OnlyOfWhoMayBeFromBefore a forced recovery: an in-sync replica without any
// record would go back below its high watermark.
func TestSurrender_OnlyOfWhoMayBeFromBefore(t *testing.T) {
	state := meta.Partition{PartitionRecord: &meta.PartitionRecord{}}
	state.Replicas, state.ISR, state.ELR = []kafka.BrokerID{1, 2, 3}, []kafka.BrokerID{1}, []kafka.BrokerID{2}
	if got := allowedTruncation(state, 3); got != (isr.Surrender{}) {
		t.Errorf("nothing was forced: %+v", got)
	}
	state.Forced = &meta.ForcedRecovery{LeaderEpoch: 5, Cut: 7}
	for id, want := range map[kafka.BrokerID]isr.Surrender{1: {}, 2: {}, 3: {Epoch: 5, Cut: 7}} {
		if got := allowedTruncation(state, id); got != want {
			t.Errorf("broker %d: %+v, want %+v", id, got, want)
		}
	}
}
