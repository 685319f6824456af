package diagnose

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
)

func TestText_ShowsCodesOnRequest(t *testing.T) {
	r := risk.Report{Findings: []finding.Finding{finding.MissingTopic.With(finding.Finding{Text: "x"})}}
	for _, withCodes := range []bool{false, true} {
		if got := text(&r, true, withCodes); strings.Contains(got, "code: "+finding.MissingTopic.Code) != withCodes {
			t.Errorf("with codes: %v:\n%s", withCodes, got)
		}
	}
}
