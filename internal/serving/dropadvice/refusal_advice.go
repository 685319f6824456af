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

// UsersInTurn returns the entries with every user's first one before any user's second, and so on. No user can then
// hide the others in a shortened list by causing many refusals.
func UsersInTurn[T any](all []T, userOf func(T) kafka.Principal) []T {
	var turns [][]T
	counts := map[kafka.Principal]int{}
	for _, x := range all {
		turn := counts[userOf(x)]
		counts[userOf(x)]++
		if turn == len(turns) {
			turns = append(turns, nil)
		}
		turns[turn] = append(turns[turn], x)
	}
	return slices.Concat(turns...)
}

// refusalFindings returns one finding for all clients of a user that are refused for the same reason. No two findings
// have the same text: further reasons of a client that is already named are only counted.
func refusalFindings(kind *finding.Kind, all []drop.Refusal) (list []finding.Finding) {
	type reason struct {
		user kafka.Principal
		why  string
	}
	type refused struct {
		Refusal // of the first client
		user    kafka.Principal
		clients map[drop.Requester]bool
	}
	var firsts []*refused
	byReason := map[reason]*refused{}
	for _, r := range all {
		x := ExplainRefusal(r)
		key := reason{r.User, x.Why}
		if byReason[key] == nil {
			byReason[key] = &refused{x, r.User, map[drop.Requester]bool{}}
			firsts = append(firsts, byReason[key])
		}
		byReason[key].clients[r.Requester] = true
	}
	for _, x := range UsersInTurn(firsts, func(x *refused) kafka.Principal { return x.user }) {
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
