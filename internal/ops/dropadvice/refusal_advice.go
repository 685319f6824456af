package dropadvice

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
)

// refusalsShown limits the findings of each kind about refused clients.
const refusalsShown = 4

// RefusalAdvice returns the doctor's findings about refused clients. Anybody can be refused, so none is a warning.
func RefusalAdvice(all []drop.Refusal) []finding.Finding {
	var old, denied []drop.Refusal
	for _, x := range all {
		if x.IsTooOld() {
			old = append(old, x)
		} else {
			denied = append(denied, x)
		}
	}
	return append(refusalFindings(finding.OldProtocol, old), refusalFindings(finding.ClientDenied, denied)...)
}

// refusalFindings returns one finding for all clients of a user that are refused for the same reason. Every user gets
// one finding before any gets a second, so that no user can hide the others by causing many refusals. No two findings
// have the same text: further reasons of a client that is already named are only counted.
func refusalFindings(kind *finding.Kind, all []drop.Refusal) (list []finding.Finding) {
	type reason struct {
		user kafka.Principal
		why  string
	}
	type refused struct {
		Refusal // of the first client
		clients map[drop.Requester]bool
		turn    int // how many reasons of the same user come before it
	}
	var firsts []*refused
	byReason, turns := map[reason]*refused{}, map[kafka.Principal]int{}
	for _, r := range all {
		x := ExplainRefusal(r)
		key := reason{r.User, x.Why}
		if byReason[key] == nil {
			byReason[key] = &refused{x, map[drop.Requester]bool{}, turns[r.User]}
			firsts = append(firsts, byReason[key])
			turns[r.User]++
		}
		byReason[key].clients[r.Requester] = true
	}
	slices.SortStableFunc(firsts, func(x, y *refused) int { return x.turn - y.turn })
	for _, x := range firsts {
		if len(list) == refusalsShown {
			break
		}
		f := finding.Finding{Text: "the brokers refuse " + x.Who, Why: x.Why + " (" + x.When + ")", Fix: x.Fix + "."}
		if more := len(x.clients) - 1; more > 0 {
			f.Text += ", and " + units.Plural(more, "more client") + " of that user"
		}
		if !slices.ContainsFunc(list, func(earlier finding.Finding) bool { return earlier.Text == f.Text }) {
			list = append(list, kind.With(f))
		}
	}
	if more := len(firsts) - len(list); more > 0 {
		list = append(list, kind.With(finding.Finding{Text: fmt.Sprintf("the brokers refuse further clients (%d more like these)", more),
			Why: fmt.Sprintf("the doctor names only %d", len(list)),
			Fix: "GET /v1/producers?refused on a broker's admin port lists all."}))
	}
	return list
}
