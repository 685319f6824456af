package risk

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// overLinks is the stop that leaves too few of f's brokers, where only those count that reach each other.
func (a *assessment) overLinks(f Failure, need int) Failure {
	if len(a.broken.Among(f.Of)) == 0 {
		return f
	}
	connected := len(a.broken.Connected(f.Of))
	if connected < need {
		return happened()
	}
	var needed []kafka.BrokerID
	for i, id := range f.Of {
		if len(a.broken.Connected(slices.Concat(f.Of[:i], f.Of[i+1:]))) < need {
			needed = append(needed, id)
		}
	}
	if len(needed) > 0 {
		return Failure{Count: 1, Of: needed}
	}
	return Failure{Count: max(2, connected-need+1), Of: f.Of}
}

// missingLink names a broken link among some members, and says what to do.
func (a *assessment) missingLink(ids []kafka.BrokerID) (why, advice string) {
	links := a.broken.Among(a.members.running(ids))
	if len(links) == 0 {
		return "a link between its brokers is broken", "`holdfast cluster health` names it"
	}
	return fmt.Sprintf("%s do not reach each other", links[0]), "repair that link; `holdfast cluster health` says what is wrong with it"
}

// votersApart is the finding of voters that a broken link leaves without a spare one.
func (a *assessment) votersApart(f Failure, up []kafka.BrokerID) Finding {
	found := Finding{Level: Stopped, Cause: BrokenLink, What: "writes are stopped", Commands: []string{awaitHealth}}
	if f.Count > 0 {
		found.What, found.Level = effect(exposures(f, CanStop, a.places))
	}
	found.Why, found.Advice = a.missingLink(up)
	return found
}
