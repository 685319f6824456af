package lag

import (
	"slices"
	"time"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/protocol/kafka"
)

// refusalAge is for how long a refused or fenced member is reported. Many clients give up after one refusal.
const refusalAge = 10 * time.Minute

// memberCauses returns the causes that follow from the coordinator's history. ConsumerRefused comes first.
func (g *Group) memberCauses() (list []Cause) {
	h := g.History
	if h == nil {
		return nil
	}
	if refused, ok := g.refusedCause(); ok {
		list = append(list, refused)
	}
	duplicates, refusals := g.openRefusals()
	switch {
	case len(duplicates) > 0:
		list = append(list, Cause{Reason: DuplicateInstance, Events: duplicates})
	case h.Rejoins.Count > 0:
		list = append(list, Cause{Reason: RepeatedRejoins,
			Events: g.eventsWithin(refusalAge, clienthistory.Rejoined, clienthistory.Resubscribed)})
	}
	timeouts := slices.DeleteFunc(slices.Clone(h.Departures), func(e clienthistory.Event) bool { return !e.IsPollTimeout() })
	if slices.Reverse(timeouts); len(timeouts) > 1 {
		list = append(list, Cause{Reason: PollTimeout, Events: timeouts})
	}
	if h.Wait.Count > 0 && h.Wait.ElapsedMs >= NormalDelay.Milliseconds() {
		list = append(list, Cause{Reason: RebalanceHeldUp})
	}
	if len(refusals) > 0 {
		list = append(list, Cause{Reason: RefusedJoin, Events: refusals})
	}
	return list
}

// openRefusals returns the recent events that show a duplicate instance id, and the other refused joins. It leaves
// out the refusals of clients that have joined since.
func (g *Group) openRefusals() (duplicates, refusals []clienthistory.Event) {
	joins := g.eventsWithin(refusalAge, clienthistory.Joined)
	for _, e := range g.eventsWithin(refusalAge, clienthistory.Refused, clienthistory.Fenced) {
		hasJoined := slices.ContainsFunc(joins, func(j clienthistory.Event) bool {
			return j.Time > e.Time && j.ClientID == e.ClientID && j.Host == e.Host && j.Instance == e.Instance
		})
		switch {
		case hasJoined, e.HasEnded, e.Request != "":
		case e.Code == kafka.ErrUnreleasedInstanceID:
			// If the other member has gone, it was probably the same consumer before a crash.
			if slices.ContainsFunc(g.Members, func(m Member) bool { return m.Member == e.Other.Member }) {
				duplicates = append(duplicates, e)
			}
		case e.Kind == clienthistory.Fenced, e.Code == kafka.ErrFencedInstanceID:
			duplicates = append(duplicates, e)
		default:
			refusals = append(refusals, e)
		}
	}
	return duplicates, refusals
}
