package verdict_test

import (
	"testing"

	"holdfast/internal/cluster/verdict"
)

// TestChecks_OfClients: what is silent, a warning, a problem, and a reason to send nobody to the broker.
func TestChecks_OfClients(t *testing.T) {
	const gib = 1 << 30
	for i, x := range []struct {
		check verdict.Check
		want  string
	}{
		{verdict.GroupMemory("offsets", gib/2, gib), "silent"},
		{verdict.GroupMemory("offsets", gib-100<<20, gib), "warning"},
		{verdict.GroupMemory("offsets", gib-1<<20, gib), "problem"},
		{verdict.GroupMemory("offsets", gib+1, gib), "problem"},
		{verdict.OffsetsTopicCreatable(0, 1), "silent"},
		{verdict.OffsetsTopicCreatable(3, 3), "silent"},
		{verdict.OffsetsTopicCreatable(3, 2), "warning"},
		{verdict.TokenKeys("L", 1, false), "silent"},
		{verdict.TokenKeys("L", 1, true), "warning"},
		{verdict.TokenKeys("L", 0, false), "not ready"},
		{verdict.TokenKeys("L", 0, true), "not ready"},
	} {
		got := "warning"
		switch c := x.check; {
		case c.Reason == "":
			got = "silent"
		case !c.OK:
			got = "not ready"
		case c.Damage:
			got = "problem"
		}
		if got != x.want {
			t.Errorf("row %d is %s, want %s: %+v", i, got, x.want, x.check)
		}
	}
}
