package lag

import "testing"

func TestSumUp_NothingWaitsInAPartitionWithoutRecords(t *testing.T) {
	for start, want := range map[int64]int64{10: 0, 9: Unknown} {
		g := Group{Offsets: []PartitionLag{{Committed: 2, Start: start, End: 10, Lag: 8, BehindMs: Unknown}}}
		if g.sumUp(); g.BehindMs != want {
			t.Errorf("with the log start at %d, the group is %d ms behind; want %d", start, g.BehindMs, want)
		}
	}
}
