package lag

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
)

func TestCauses_OfClientsThatOtherBrokersRefuse(t *testing.T) {
	member, other := drop.Requester{User: "User:ann", ClientID: "app", Host: "h1"}, drop.Requester{User: "User:eve", Host: "h2"}
	owned := func(p *PartitionLag) { p.Client, p.Host = "app", "/h1" }
	old := func(who drop.Requester, request string) drop.Refusal {
		return drop.Refusal{RefusedRequest: drop.RefusedRequest{Requester: who, Request: request, TooOld: drop.Versions{Sent: 3, Min: 4}}}
	}
	ofGroup := func(name string) drop.Refusal {
		return drop.Refusal{RefusedRequest: drop.RefusedRequest{Requester: other, Permission: "READ", Group: name}}
	}
	ofTopic := func(who drop.Requester, lookedUp string) drop.Refusal {
		return drop.Refusal{RefusedRequest: drop.RefusedRequest{Requester: who, Permission: "READ", Topic: "t"},
			LookedUp: []string{lookedUp}}
	}
	for name, c := range map[string]struct {
		p            PartitionLag
		refusal      drop.Refusal
		causes, text string
	}{
		"an old member without a commit": {at(0, -1, owned), old(member, "Fetch"), "consumer refused", "Kafka 0.11 or newer"},
		"an old member with a commit":    {at(0, 90, owned, unchanged), old(member, "Fetch"), "consumer refused", "Fetch version 3"},
		"a namesake of a working member": {at(0, 99, owned, young, moving), old(member, "Fetch"), "", ""},
		"an old producer":                {at(0, 100, owned), old(member, "Produce"), "", ""},
		"an old client elsewhere":        {at(0, 100, owned), old(other, "Fetch"), "", ""},
		"denied this group":              {at(0, 100, owned), ofGroup("g"), "consumer refused", `READ permission on group "g"`},
		"denied another group":           {at(0, 100, owned), ofGroup("h"), "", ""},
		"a stranger hides no cause": {at(0, 90, owned, unchanged), ofGroup("g"), "consumer refused, no progress committed",
			"of user eve"},
		"denied a topic":             {at(0, 100, owned), ofTopic(other, "g"), "consumer refused", "READ permission on topic t"},
		"denied for another group":   {at(0, 100, owned), ofTopic(other, "h"), "", ""},
		"a member is tested instead": {at(0, 100, owned), ofTopic(member, "g"), "", ""},
	} {
		g := stableGroup(c.p)
		g.Group = "g"
		g.applyRefusals([]drop.Refusal{c.refusal})
		var causes, texts []string
		for _, cause := range g.Causes() {
			x := g.ExplainCause(cause)
			causes, texts = append(causes, x.Name), append(append(texts, x.Summary, x.Remedy), x.Evidence...)
		}
		if got, text := strings.Join(causes, ", "), strings.Join(texts, "\n"); got != c.causes || !strings.Contains(text, c.text) {
			t.Errorf("%s: causes %q, want %q with %q:\n%s", name, got, c.causes, c.text, text)
		}
	}
}

func TestCauses_OneRefusedUserHidesNoOther(t *testing.T) {
	var all []drop.Refusal
	for i, user := range []kafka.Principal{"User:nobody", "User:nobody", "User:nobody", "User:nobody", "User:pipeline"} {
		who := drop.Requester{User: user, ClientID: fmt.Sprint("client-", i), Host: "h2"}
		all = append(all, drop.Refusal{RefusedRequest: drop.RefusedRequest{Requester: who, Permission: "READ", Group: "g"}})
	}
	g := stableGroup(at(0, 100))
	g.Group = "g"
	g.applyRefusals(all)
	var evidence []string
	for _, cause := range g.Causes() {
		evidence = append(evidence, g.ExplainCause(cause).Evidence...)
	}
	for _, text := range []string{strings.Join(evidence, "\n"), g.LastRefusal()} {
		if strings.Count(text, "of user nobody") != 2 || strings.Count(text, "of user pipeline") != 1 {
			t.Errorf("want two clients of nobody and one of pipeline in:\n%s", text)
		}
	}
}
