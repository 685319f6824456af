package dropadvice_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/ops/dropadvice"
	"holdfast/internal/serving/drop"
)

func TestRefusalAdvice_IsBoundedPrintableAndNoWarning(t *testing.T) {
	var all []drop.Refusal
	for i := range 50 {
		who := drop.Requester{User: "User:ann", ClientID: "app\x1b[2J", Host: fmt.Sprint("pod-", i)}
		all = append(all,
			drop.Refusal{RefusedRequest: drop.RefusedRequest{Requester: who, Request: "Fetch", TooOld: drop.Versions{Sent: 3, Min: 4}}},
			drop.Refusal{RefusedRequest: drop.RefusedRequest{Requester: who, Request: "JoinGroup", Group: fmt.Sprint("g\n", i)}})
	}
	list := dropadvice.RefusalAdvice(all)
	if len(list) != 6 || !strings.Contains(list[0].Text, "49 more clients") || !strings.Contains(list[5].Text, "46 more") {
		t.Fatalf("findings = %+v, want one for the old clients, four for groups, and one for the other groups", list)
	}
	for _, f := range list {
		if f.Severity != finding.Passing || strings.ContainsAny(f.Text+f.Why+f.Fix, "\x1b\n") {
			t.Errorf("finding = %+v, want advice without control characters", f)
		}
	}
}
