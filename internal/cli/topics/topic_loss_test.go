package topics

import (
	"strings"
	"testing"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/plan"
)

func TestExpiryText_SaysHowFarAnEstimateBySizeCanBeOff(t *testing.T) {
	got := ExpiryText("t", plan.Expiry{Records: 5, Most: 10,
		Unread: []plan.Unread{{Group: "far", Records: 4, Most: 9}, {Group: "near", Most: 3}}})
	const want = "about 5 existing records of t (up to 10 if the oldest are the smallest, " +
		"4 or up to 9 unread by group far, up to 3 unread by group near)"
	if got != want {
		t.Errorf("got %s", got)
	}
}

func TestRecover_ReportsNoLossIfEveryRecordSurvived(t *testing.T) {
	r := missingRecords{Executed: true, Missing: "evicted offsets 0 to 999; " + archivecall.NoneGivenUp}
	if got := r.text(); strings.Contains(got, "continues without") || !strings.Contains(got, archivecall.NoneGivenUp) {
		t.Errorf("got %s", got)
	}
}
