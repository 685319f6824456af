package api

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

func TestRedirections_ManyPartitionsAreServedInTurnWithBoundedMemory(t *testing.T) {
	var r redirections
	offsets, now := make([]kafka.Offset, 3*redirectedPartitionsMax+7), time.Unix(1000, 0)
	for range 100 {
		now = now.Add(100 * time.Millisecond)
		for i := range offsets {
			if !r.allow(kafka.TopicIDPartition{Partition: kafka.PartitionIndex(i)}, offsets[i], now) {
				offsets[i]++
			}
			if len(r.counts) > redirectedPartitionsMax {
				t.Fatalf("%d partitions are remembered, want at most %d", len(r.counts), redirectedPartitionsMax)
			}
		}
	}
	if least, most := slices.Min(offsets), slices.Max(offsets); least == 0 || most > 2*least {
		t.Errorf("the partitions were served %d to %d times, want all about equally often", least, most)
	}
}
