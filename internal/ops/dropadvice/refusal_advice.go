package dropadvice

import (
	"fmt"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/units"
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

// refusalFindings returns one finding for all clients of a user that are refused for the same reason.
func refusalFindings(kind *finding.Kind, all []drop.Refusal) (list []finding.Finding) {
	var firsts []drop.Refusal
	clients := map[drop.RefusedRequest]int{}
	for _, x := range all {
		clients[withoutClient(x)]++
		if clients[withoutClient(x)] == 1 {
			firsts = append(firsts, x)
		}
	}
	for _, first := range firsts[:min(len(firsts), refusalsShown)] {
		x := ExplainRefusal(first)
		f := finding.Finding{Text: "the brokers refuse " + x.Who, Why: x.Why + " (" + x.When + ")", Fix: x.Fix + "."}
		if more := clients[withoutClient(first)] - 1; more > 0 {
			f.Text += ", and " + units.Plural(more, "more client") + " of that user"
		}
		list = append(list, kind.With(f))
	}
	if more := len(firsts) - len(list); more > 0 {
		list = append(list, kind.With(finding.Finding{Text: fmt.Sprintf("the brokers refuse further clients (%d more like these)", more),
			Why: fmt.Sprintf("the doctor names only %d", len(list)),
			Fix: "GET /v1/producers?refused on a broker's admin port lists all."}))
	}
	return list
}

func withoutClient(x drop.Refusal) drop.RefusedRequest {
	x.ClientID, x.Host = "", ""
	return x.RefusedRequest
}
