package authority

import (
	"strings"
	"testing"
	"time"
)

func TestIssue_LastsAYearButNoLongerThanTheCA(t *testing.T) {
	created := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	pair, err := Create("test", created)
	if err != nil {
		t.Fatal(err)
	}
	ca, err := Load(pair)
	if err != nil {
		t.Fatal(err)
	}
	end := created.AddDate(10, 0, 0)
	for now, want := range map[time.Time]time.Time{created: created.AddDate(1, 0, 0), end.Add(-time.Hour): end} {
		issued, err := ca.IssueBroker([]string{"a.example"}, now)
		if err != nil || !issued.Expires.Equal(want) {
			t.Errorf("a certificate of %v expires on %v (%v), want %v", now, issued.Expires, err, want)
		}
		if _, err := Load(issued); err == nil {
			t.Error("a broker's certificate was loaded as a CA")
		}
	}
	_, err = ca.IssueClient("billing", end)
	if err == nil || !strings.Contains(err.Error(), "expired") {
		t.Errorf("error of an expired CA = %v, want one that says so", err)
	}
}
