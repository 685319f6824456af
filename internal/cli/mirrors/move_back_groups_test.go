package mirrors

import (
	"strings"
	"testing"

	"holdfast/internal/copying/failback"
	"holdfast/internal/ops/failbacksteps"
)

// The plan of a failback warns of each group whose committed offsets cannot be carried back to the source.
func TestWriteReturningGroups_WarnsOfTopicsInWhichAGroupGetsNoOffsets(t *testing.T) {
	var p page
	groups := []failback.GroupReset{{Group: "billing", Unmatched: []string{"orders"}}, {Group: "audit"}}
	writeFailbackGroups(&p, failbacksteps.Plan{Groups: groups}, false)
	const want = "warning: group billing gets no offsets in these topics, where the source has other records now: orders\n"
	if got := p.String(); !strings.Contains(got, want) || strings.Count(got, "warning") != 1 {
		t.Errorf("the plan is\n%s\nwant only the warning %q", got, want)
	}
}
