package plan

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestTrim_NeedsOnlyTheLeadersOfItsPartitions(t *testing.T) {
	ask := func(context.Context, ...string) (kadm.ListedOffsets, error) {
		return kadm.ListedOffsets{"t": {0: {}}}, &kadm.ShardErrors{}
	}
	for _, partitions := range [][]int32{{0}, {0, 1}, nil} {
		if _, err := (TrimRequest{Topic: "t", Partitions: partitions}).list(t.Context(), ask); (err == nil) != (len(partitions) == 1) {
			t.Errorf("-p %v: failed: %t", partitions, err != nil)
		}
	}
}

func TestTrim_NeverPassesAnOpenTransaction(t *testing.T) {
	const end, stable = 10, 7
	step := TrimStep{Start: 2, Target: end}
	if got, err := (TrimRequest{}).limit(step, end, stable); err != nil || got.Records() != 5 || !got.StopsAtTransaction {
		t.Errorf("up to the end: %+v, %v", got, err)
	}
	for offset, isRefused := range map[int64]bool{stable: false, stable + 1: true, end + 1: true} {
		got, err := TrimRequest{Offset: &offset}.limit(step, end, stable)
		if (err != nil) != isRefused || err == nil && got.Target != offset {
			t.Errorf("up to %d: %+v, %v", offset, got, err)
		}
	}
}
