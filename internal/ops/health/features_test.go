package health

import (
	"errors"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/mirrorstatus"
)

func TestMirrors_SilenceFailsAndAPauseDoesNot(t *testing.T) {
	if reasons, _ := mirrorReasons(nil, errors.New("no answer")); (&healthcheck.Health{Findings: reasons}).IsHealthy() {
		t.Errorf("healthy, though nobody has answered: %v", reasons)
	}
	for severity, want := range map[finding.Severity]struct {
		lines int
		well  bool
	}{finding.Passing: {0, true}, finding.Warning: {1, true}, finding.Problem: {1, false}} {
		reasons, _ := mirrorReasons(
			[]mirrorstatus.Link{{Problems: []finding.Finding{{Severity: severity, Text: "of the source\x1b[2J"}}}}, nil)
		if len(reasons) != want.lines || (&healthcheck.Health{Findings: reasons}).IsHealthy() != want.well ||
			want.lines > 0 && strings.Contains(reasons[0].Text, "\x1b") {
			t.Errorf("%s: %+v", severity, reasons)
		}
	}
}
