package risk

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

// withBrokenLinks adjusts the write-stopping failure `f` for broken links. It returns the failure that leaves fewer
// than `need` of f's brokers that all reach each other.
func (a *assessment) withBrokenLinks(f Failure, need int) Failure {
	if len(a.broken.Among(f.Of)) == 0 {
		return f
	}
	connected := ToStop(a.broken.Connected(f.Of), need)
	if connected.Count == 0 {
		return connected
	}
	var needed []kafka.BrokerID
	for i, id := range f.Of {
		if !Suffices(a.broken.Connected(slices.Concat(f.Of[:i], f.Of[i+1:])), need) {
			needed = append(needed, id)
		}
	}
	if len(needed) > 0 {
		return Failure{Count: 1, Of: needed}
	}
	return Failure{Count: max(2, connected.Count), Of: f.Of}
}

// explainBrokenLink returns a description of a broken link among the members `ids`, and advice on what to do.
func (a *assessment) explainBrokenLink(ids []kafka.BrokerID) (why, advice string) {
	links := a.broken.Among(a.members.running(ids))
	if len(links) == 0 {
		return "a link between its brokers is broken", "`holdfast cluster health` names it"
	}
	return fmt.Sprintf("%s do not reach each other", links[0]), "repair that link; `holdfast cluster health` says what is wrong with it"
}

// voterLinkFinding returns the finding for a broken link that leaves the voters with no majority, or with a
// majority that one failure would end.
func (a *assessment) voterLinkFinding(f Failure, up []kafka.BrokerID) finding.Finding {
	found := finding.Finding{Severity: finding.Stopped, Text: "writes are stopped"}
	if f.Count > 0 {
		found = describeWorst(exposures(f, finding.CanStop, a.domains))
	}
	found.Why, found.Fix = a.explainBrokenLink(up)
	found.Commands = []string{awaitHealth}
	return finding.BrokenLink.With(found)
}
