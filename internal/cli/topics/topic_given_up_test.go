package topics

import (
	"slices"
	"testing"

	"holdfast/internal/serving/report"
)

// A decision is told once, by the replica that knows most of it.
func TestGivenUp(t *testing.T) {
	const at = 1770091506000
	p := describedPartition{Replicas: []int32{1, 2}}
	merge(&p, false, map[int32][]report.PartitionStatus{
		1: {{Topic: "t", GivenUp: []report.GivenUp{{From: 5, To: 6, At: -1}, {From: 0, To: 3, At: -1}}}},
		2: {{Topic: "t", GivenUp: []report.GivenUp{{From: 5, To: 6, At: at, Reason: "two disks"},
			{From: 1, To: 2, At: -1, Reason: "part"}}}},
	}, nil)
	want := []string{"offsets 0 to 2 were given up", "offset 5 was given up on 2026-02-03 04:05 UTC (two disks)"}
	if got := givenUpTexts(p.GivenUp); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
