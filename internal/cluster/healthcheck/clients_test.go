package healthcheck_test

import (
	"testing"

	"holdfast/internal/cluster/healthcheck"
)

// Each client-related check is classified as silent, a warning, a problem, or a failure that makes the broker not
// ready.
func TestChecks_OfClients(t *testing.T) {
	const gib = 1 << 30
	for i, x := range []struct {
		check healthcheck.Check
		want  string
	}{
		{healthcheck.GroupMemory("offsets", gib/2, gib), "silent"},
		{healthcheck.GroupMemory("offsets", gib-100<<20, gib), "warning"},
		{healthcheck.GroupMemory("offsets", gib-1<<20, gib), "problem"},
		{healthcheck.GroupMemory("offsets", gib+1, gib), "problem"},
		{healthcheck.OffsetsTopicCreatable(0, 1), "silent"},
		{healthcheck.OffsetsTopicCreatable(3, 3), "silent"},
		{healthcheck.OffsetsTopicCreatable(3, 2), "warning"},
		{healthcheck.TokenKeys("L", 1, false), "silent"},
		{healthcheck.TokenKeys("L", 1, true), "warning"},
		{healthcheck.TokenKeys("L", 0, false), "not ready"},
		{healthcheck.TokenKeys("L", 0, true), "not ready"},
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
