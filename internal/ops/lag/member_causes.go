package lag

import (
	"slices"
	"time"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/protocol/kafka"
)

// refusalAge is for how long a refused or fenced member is reported. Many clients give up after one refusal.
const refusalAge = 10 * time.Minute

// memberCauses returns the causes that follow from the coordinator's history. `explainsLag` is true if one of them
// keeps all members from working, so that none of them should be called slow. ConsumerRefused comes first.
func (g *Group) memberCauses() (list []Cause, explainsLag bool) {
	h := g.History
	if h == nil {
		return nil, false
	}
	refused, isRefused := g.refusedCause()
	if isRefused {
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
	areTakeovers := len(duplicates) > 0 && every(h.Departures, func(e clienthistory.Event) bool { return e.Kind == clienthistory.Replaced })
	if c, ok := g.departureCause(); ok && !areTakeovers && !isRefused { // Many consumers exit when they are refused.
		list, explainsLag = append(list, c), true
	}
	if h.Wait.Count > 0 && h.Wait.ElapsedMs >= NormalDelay.Milliseconds() {
		list, explainsLag = append(list, Cause{Reason: RebalanceHeldUp}), true
	}
	if len(refusals) > 0 {
		list = append(list, Cause{Reason: RefusedJoin, Events: refusals})
	}
	return list, explainsLag
}

func every[T any](list []T, is func(T) bool) bool {
	return !slices.ContainsFunc(list, func(x T) bool { return !is(x) })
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

// departureCause returns the cause for a group whose members keep joining and leaving.
func (g *Group) departureCause() (c Cause, ok bool) {
	h := g.History
	if len(h.Departures) < 2 {
		return Cause{}, false
	}
	c = Cause{Reason: MembersLeaving, Events: slices.Clone(h.Departures)}
	slices.Reverse(c.Events)
	// An offset counts if it has outlasted two rounds, so that at least one member has begun and ended at it.
	sinceMs := int64(h.Now - c.Events[1].Time)
	for _, p := range g.Offsets {
		if p.hasWaited(sinceMs) {
			c.Places = append(c.Places, p.TopicPartition)
		}
	}
	switch {
	case every(c.Events, clienthistory.Event.MayBePollTimeout), c.Events[0].IsPollTimeout():
		c.Reason = PollTimeout
	case len(c.Places) > 0:
		c.Reason = PoisonRecord
	case h.ShutsDown && !g.HasUnstarted: // a scheduled job that does its work
		return Cause{}, false
	}
	return c, true
}
