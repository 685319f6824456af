package health

import (
	"errors"
	"strings"
	"testing"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/mirrorstatus"
	"holdfast/internal/ops/trouble"
)

func TestMirrors_SilenceFailsAndAPauseDoesNot(t *testing.T) {
	if reasons, _ := mirrorReasons(nil, errors.New("no answer")); (&healthcheck.Health{Reasons: reasons}).IsHealthy() {
		t.Errorf("healthy, though nobody has answered: %v", reasons)
	}
	for severity, want := range map[trouble.Severity]struct {
		lines int
		well  bool
	}{trouble.Passing: {0, true}, trouble.Warning: {1, true}, trouble.Problem: {1, false}} {
		reasons, _ := mirrorReasons(
			[]mirrorstatus.Link{{Problems: []mirrorstatus.Problem{{Severity: severity, Text: "of the source\x1b[2J"}}}}, nil)
		if len(reasons) != want.lines || (&healthcheck.Health{Reasons: reasons}).IsHealthy() != want.well ||
			want.lines > 0 && strings.Contains(reasons[0].Text, "\x1b") {
			t.Errorf("%s: %+v", severity, reasons)
		}
	}
}
