package groupconsumer

import (
	"maps"
	"slices"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/protocol/kafka"
)

// These are the explanations for the removal of a member, in groups of both protocols.
const (
	RemovedByAdmin  = "an administrator asked for it"
	RemovedForReset = "a log that it read was truncated or replaced, so it must fetch the committed offsets again"
)

func (m *member) client() clienthistory.Client {
	return clienthistory.Client{Member: m.id, Instance: m.instance, ClientID: m.ClientID, Host: m.Host}
}

// note adds an event about member m to the step, after the change has been made. The caller may amend the result.
func (g *Group) note(s *Step, kind clienthistory.Kind, m *member) *clienthistory.Event {
	s.Events = append(s.Events, clienthistory.Event{Kind: kind, Client: m.client(), StartsRebalance: true, ClientReason: s.ClientReason,
		JoinedAt: m.joinedAt, MaxPollMs: m.rebalanceTimeout, SessionMs: int32(s.sessionOf(m)), IsLast: len(g.members) == 0})
	return &s.Events[len(s.Events)-1]
}

// noteJoin records that m has joined. `old` is a copy of the member that m replaces, or the zero value.
func (g *Group) noteJoin(s *Step, m, old *member) *clienthistory.Event {
	switch {
	case old.id == "" || old.leftForRestart:
		return g.note(s, clienthistory.Joined, m)
	case old.id == m.id:
		return g.note(s, clienthistory.Rejoined, m)
	}
	e := g.note(s, clienthistory.Replaced, old)
	e.Other = m.client()
	return e
}

// noteNewTarget records a rebalance that no member has caused.
func (g *Group) noteNewTarget(s *Step) {
	why := "the subscribed topics, their partitions or their ACLs have changed"
	if g.streams != nil {
		why = "the topics of the topology, their partitions or the number of standby replicas have changed"
	}
	s.Events = append(s.Events, clienthistory.Event{Kind: clienthistory.ByCoordinator, StartsRebalance: true, Detail: why})
}

// noteExpiry records why Tick has removed member m.
func (g *Group) noteExpiry(s *Step, m *member, isFenced bool) {
	switch {
	case isFenced:
		g.note(s, clienthistory.Removed, m).Detail = "an internal topic of the topology was deleted"
	case m.isExpelled:
		g.note(s, clienthistory.Removed, m).Detail = RemovedForReset
	case m.leftForRestart:
		g.note(s, clienthistory.Removed, m).Detail = "it left for a restart, and did not return within the session timeout"
	case m.sessionEnds > s.Now:
		g.note(s, clienthistory.RebalanceTimeout, m)
	default:
		g.note(s, clienthistory.SessionTimeout, m)
	}
}

// RefusalEvent describes the refusal of this request. g is nil unless the group exists with the consumer protocol.
func (r *Request) RefusalEvent(g *Group, settings Settings, no *Refusal) clienthistory.Event {
	e := clienthistory.Event{Code: no.Code, Detail: no.Why,
		Client: clienthistory.Client{Member: r.id, Instance: text(r.q.InstanceID), ClientID: r.caller.ClientID, Host: r.caller.Host}}
	switch {
	case no.Code == kafka.ErrUnsupportedAssignor:
		e.Detail = clienthistory.AssignorMismatch([]string{text(r.q.ServerAssignor)}, settings.Assignors)
	case no.Code == kafka.ErrUnreleasedInstanceID && g != nil && g.static[e.Instance] != nil:
		e.Other, e.Detail = g.static[e.Instance].client(), "another member has its group.instance.id"
	}
	return e
}

// CommonProtocols returns the sorted names of the assignors that all classic members support.
func (g *Group) CommonProtocols() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g.protocols)), func(name string) bool { return g.protocols[name] < g.classics })
}

// Client returns the current member with an id.
func (g *Group) Client(id string) (c clienthistory.Client, ok bool) {
	if m := g.members[id]; m != nil {
		return m.client(), true
	}
	return c, false
}

// Connections returns the place in which package group keeps a member's latest connections, or nil if there is no such member.
func (g *Group) Connections(id string) *[2]string {
	if m := g.members[id]; m != nil {
		return &m.connections
	}
	return nil
}

// Clients yields the current members, in no order.
func (g *Group) Clients(yield func(clienthistory.Client) bool) {
	for _, m := range g.members {
		if !yield(m.client()) {
			return
		}
	}
}

// SubscribedTopics returns the topics for which IsKnownToSubscribe is true, in no order, and some of them twice.
func (g *Group) SubscribedTopics() []string {
	if g.streams != nil && len(g.members) > 0 {
		return slices.Collect(maps.Keys(g.streams.readers))
	}
	return slices.AppendSeq(slices.Collect(maps.Keys(g.topics)), maps.Keys(g.plan.matched))
}
