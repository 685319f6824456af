package restore_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/restore"
)

// pages is a fake broker with five restore points that returns two per call.
type pages struct{}

func (pages) Call(_ context.Context, call archivecall.Call) (a archivecall.Reply, _ error) {
	end := int64(5)
	if id, isNamed := archive.ParsePointID(call.Page.Before); isNamed {
		end = id.Number - 1
	}
	for n := max(end-2, 0); n < end; n++ {
		a.Points = append(a.Points, archivecall.PointInfo{Head: archive.Head{Point: fmt.Sprintf("1-%d-000000000000", n+1),
			Topics: int(n + 1)}})
	}
	a.Earlier = int(max(end-2, 0))
	return a, nil
}

func TestList_JoinsPagesAndCountsWhatItLacks(t *testing.T) {
	for all, want := range map[bool][]int{false: {4, 5}, true: {1, 2, 3, 4, 5}} {
		a, err := restore.List(t.Context(), pages{}, archivecall.Choice{}, all)
		var got []int
		for _, p := range a.Points {
			got = append(got, p.Topics)
		}
		if err != nil || !slices.Equal(got, want) || a.Earlier != 5-len(want) {
			t.Errorf("all = %t: %v and %d earlier ones, %v", all, got, a.Earlier, err)
		}
	}
}
