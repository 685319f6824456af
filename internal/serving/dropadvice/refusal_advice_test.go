package dropadvice_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropadvice"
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

func TestRefusalAdvice_OneUserHidesNoOther(t *testing.T) {
	var all []drop.Refusal
	refuse := func(user kafka.Principal, client, group string) {
		who := drop.Requester{User: user, ClientID: client, Host: "10.0.0.7"}
		all = append(all, drop.Refusal{RefusedRequest: drop.RefusedRequest{Requester: who, Request: "JoinGroup", Group: group}})
	}
	for i := range 8 {
		refuse("User:a-varied", fmt.Sprint("client-", i), fmt.Sprint("group-", i))
	}
	for i := range 8 {
		refuse("User:nobody", "n", fmt.Sprint("group-", i))
	}
	refuse("User:pipeline", "real", "billing")
	wantTexts := func(want ...string) {
		t.Helper()
		list := dropadvice.RefusalAdvice(all)
		if len(list) != len(want) {
			t.Fatalf("findings = %+v, want %q", list, want)
		}
		for i, f := range list {
			if !strings.Contains(f.Text, want[i]) {
				t.Errorf("finding %d is %q, want %q in it", i, f.Text, want[i])
			}
		}
	}
	wantTexts("client-0", "user nobody", "user pipeline", "client-1", "13 more")
	all = all[8:]
	wantTexts("user nobody", "user pipeline", "7 more")
}
