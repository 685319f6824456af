package risk_test

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/cluster/risk"
)

// If an operator runs all suggested commands, the last value wins. So each suggested retention must be enough for
// every group.
func TestAssess_NoFixOfRetentionLowersAnother(t *testing.T) {
	r := risk.Assess(three(func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) {
		t.RetentionMs, t.RetentionBytes = time.Hour.Milliseconds(), 1000
		t.Readers = []risk.GroupPosition{
			{Group: "a", FirstRecent: 5, End: 9, Oldest: 10 * time.Hour, Bytes: 900},
			{Group: "b", Partition: 1, FirstRecent: 5, End: 9, Oldest: 55 * time.Minute, Bytes: 5000},
			{Group: "has read all", Partition: 2, Committed: 9, FirstRecent: 5, End: 9, Oldest: 99 * time.Hour, Bytes: 99000},
		}
	}))
	var got []string
	for _, f := range r.Summary() {
		got = append(got, f.Commands...)
	}
	slices.Sort(got)
	const size, age = "holdfast topic alter t --set retention.bytes=10000", "holdfast topic alter t --set retention.ms=20h"
	if want := []string{size, size, age, age}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
