package broker

import (
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

func TestIsEviction_AFollowerTellsEvictionsFromTrims(t *testing.T) {
	for end, want := range map[kafka.Offset]bool{10: false, 11: true, 20: true, 21: false} {
		d := log.Deleted{End: end, Reason: log.BelowStart}
		if got := isEviction(d, partition.Tier{Start: 10, Evictable: 20}); got != want || isEviction(d, partition.Tier{}) {
			t.Errorf("a segment that ends at %d: got %v, want %v, and false without tiering", end, got, want)
		}
	}
}
