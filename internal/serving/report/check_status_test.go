package report

import (
	"testing"

	"holdfast/internal/cluster/finding"
)

func TestCheckStatus_KeepsEveryFindingOfABroker(t *testing.T) {
	for k := range finding.Kinds {
		for _, s := range []finding.Severity{finding.Warning, finding.Problem, finding.NotReady} {
			if k.Check == "" || !k.Allows(s) {
				continue
			}
			sent := CheckStatusOf(k.New("text").As(s))
			if got := sent.Finding(); got.Kind != k || got.Severity != s {
				t.Errorf("%+v became %+v", sent, got)
			}
			sent.Code = "" // Version 0.4 sends none. A kind with a cause must be recognised, because rules depend on it.
			got := sent.Finding()
			isUnclassified := k.Cause == "" && got.Kind.Code == finding.Unclassified.Code && got.Kind.Check == k.Check
			if got.Severity != s || got.Kind != k && !isUnclassified {
				t.Errorf("%+v became %+v", sent, got)
			}
		}
	}
}

func TestCheckStatus_OfOtherVersions(t *testing.T) {
	for sent, want := range map[CheckStatus]string{
		{Name: "storage", Reason: "EIO"}:                                            "storage-failed, not ready",
		{Name: "logs", Reason: "closed"}:                                            "logs-closed, not ready",
		{Name: "data", OK: true, Damage: true}:                                      "corrupt-data, problem",
		{Name: "unsafe setting", OK: true, Reason: "/tmp is a temporary directory"}: "temporary-directory, warning",
		{Name: "transactions", OK: true, Reason: "several are long"}:                "unclassified, warning",
		{Name: "disk", Code: "newer", Reason: "text"}:                               "newer, not ready",
	} {
		if f := sent.Finding(); f.Kind.Code+", "+f.Severity.String() != want || f.Kind.Check != sent.Name {
			t.Errorf("%+v became %+v, want %s", sent, f, want)
		}
	}
}
