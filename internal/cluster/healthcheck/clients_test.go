package healthcheck_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
)

// Each client-related check is classified as safe, a warning, a problem, or a failure that makes the broker not
// ready.
func TestChecks_OfClients(t *testing.T) {
	const gib = 1 << 30
	for i, x := range []struct {
		check finding.Finding
		want  string
	}{
		{healthcheck.GroupMemory("offsets", gib/2, gib), "safe"},
		{healthcheck.GroupMemory("offsets", gib-100<<20, gib), "warning"},
		{healthcheck.GroupMemory("offsets", gib-1<<20, gib), "problem"},
		{healthcheck.GroupMemory("offsets", gib+1, gib), "problem"},
		{healthcheck.OffsetsTopicCreatable(0, 1), "safe"},
		{healthcheck.OffsetsTopicCreatable(3, 3), "safe"},
		{healthcheck.OffsetsTopicCreatable(3, 2), "warning"},
		{healthcheck.TokenKeys("L", 1, false), "safe"},
		{healthcheck.TokenKeys("L", 1, true), "warning"},
		{healthcheck.TokenKeys("L", 0, false), "not ready"},
		{healthcheck.TokenKeys("L", 0, true), "not ready"},
	} {
		if got := x.check.Severity.String(); got != x.want {
			t.Errorf("row %d is %s, want %s: %+v", i, got, x.want, x.check)
		}
	}
}

func TestSchemaRegistry_SaysThatRegistrationsStopOnlyAtTheLimit(t *testing.T) {
	got := healthcheck.SchemaRegistry(false, 232<<20, 256<<20).Text
	if want := "schemas take 232 MiB; at 256 MiB, new ones will be refused."; !strings.HasPrefix(got, want) {
		t.Errorf("the warning is %q, want it to begin with %q", got, want)
	}
}
