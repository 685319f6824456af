package consumer

import (
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// ClassicMember is a member that speaks the classic protocol.
type ClassicMember struct {
	ID       string
	Instance *string
	Caller   Caller
	// SessionTimeout and RebalanceTimeout are in ms.
	SessionTimeout, RebalanceTimeout int32
	// Protocols have different names. They are kept, and never changed.
	Protocols  []wire.JoinGroupRequestProtocol
	Assignment []byte // only in a conversion
}

// profile reads the member's subscription, and the partitions that it says it holds.
func (c *ClassicMember) profile(metadata Metadata) (p profile, owned []partition, ok bool) {
	if len(c.Protocols) == 0 {
		return profile{}, nil, false
	}
	sub, ok := readSubscription(c.Protocols[0].Metadata, metadata)
	return profile{
		Caller: c.Caller, instance: text(c.Instance), rack: sub.rack, topics: sub.topics,
		rebalanceTimeout: c.RebalanceTimeout, sessionTimeout: c.SessionTimeout, protocols: c.Protocols,
	}, sub.owned, ok
}

// Join handles the JoinGroup of a classic member, and returns its member epoch as the generation. Nobody waits and nobody
// leads: to such a member, a rebalance is one step towards its target. fresh says that c.ID was drawn for this request.
func (g *Group) Join(s *Step, c ClassicMember, fresh bool) (generation int32, code kafka.ErrorCode) {
	p, owned, ok := c.profile(s.Metadata)
	m := g.members[c.ID]
	if !fresh && (m != nil || p.instance != "") {
		if m, code = g.identifyClassic(c.ID, c.Instance); code != kafka.ErrNone {
			return 0, code
		}
		g.renew(s, m)
	}
	old := m
	if old == nil {
		old = g.static[p.instance]
	}
	switch {
	case !ok, !g.sharesProtocol(old, &p), old == nil && !s.Upgrade && !s.Downgrade:
		return 0, kafka.ErrInconsistentGroupProtocol
	case !s.Current: // a topic that is not known here yet would count as given up
		return 0, kafka.ErrCoordinatorLoadInProgress
	case !s.Writable:
		return 0, kafka.ErrCoordinatorNotAvailable
	}
	var no *Refusal
	if m == nil {
		m, no = g.admit(s, old, c.ID, p, true)
	} else {
		p.instance = m.instance
		no = g.move(s, m, p, report{given: true, holds: owned, final: true}, m.epoch)
	}
	if no != nil {
		return 0, no.Code
	}
	return m.epoch, kafka.ErrNone
}

// sharesProtocol reports whether the classic members still have a protocol in common when old, perhaps nil, becomes p.
// Without one the group could never be a classic one again.
func (g *Group) sharesProtocol(old *member, p *profile) bool {
	others, own := g.classics, tally{}
	if old != nil && old.isClassic() {
		others--
		for _, protocol := range old.protocols {
			own.add(protocol.Name, 1)
		}
	}
	return slices.ContainsFunc(p.protocols, func(protocol wire.JoinGroupRequestProtocol) bool {
		return g.protocols[protocol.Name]-own[protocol.Name] == others
	})
}

func (g *Group) identifyClassic(id string, instance *string) (*member, kafka.ErrorCode) {
	m, no := g.identify(id, text(instance))
	switch {
	case no != nil:
		return nil, no.Code
	case !m.isClassic():
		return nil, kafka.ErrUnknownMemberID
	}
	return m, kafka.ErrNone
}

// visit is the check that SyncGroup and Heartbeat begin with. It renews the session.
func (g *Group) visit(s *Step, id string, instance *string, generation int32) (*member, kafka.ErrorCode) {
	m, code := g.identifyClassic(id, instance)
	switch {
	case code != kafka.ErrNone:
		return nil, code
	case generation != m.epoch:
		return nil, kafka.ErrIllegalGeneration
	}
	g.renew(s, m)
	return m, kafka.ErrNone
}

// Sync handles the SyncGroup of a classic member.
func (g *Group) Sync(s *Step, q *wire.SyncGroupRequest) (*wire.SyncGroupResponse, kafka.ErrorCode) {
	m, code := g.visit(s, q.MemberID, q.InstanceID, q.Generation)
	switch {
	case code != kafka.ErrNone:
		return nil, code
	case q.ProtocolType != nil && *q.ProtocolType != ProtocolType:
		return nil, kafka.ErrInconsistentGroupProtocol
	case !s.Current: // a topic that is not known here yet would be left out
		return nil, kafka.ErrCoordinatorLoadInProgress
	case len(m.revoking) == 0 && g.summons(s, m): // with something to give up, it must first hear what
		return nil, kafka.ErrRebalanceInProgress
	}
	reply := wire.NewSyncGroupResponse()
	reply.ProtocolType, reply.Protocol = nullable(ProtocolType), q.Protocol
	if reply.Protocol == nil {
		reply.Protocol = nullable(m.protocols[0].Name)
	}
	reply.MemberAssignment = embeddedAssignment(m, s.Metadata)
	return &reply, kafka.ErrNone
}

// ClassicHeartbeat handles the Heartbeat of a classic member.
func (g *Group) ClassicHeartbeat(s *Step, q *wire.HeartbeatRequest) kafka.ErrorCode {
	m, code := g.visit(s, q.MemberID, q.InstanceID, q.Generation)
	if code == kafka.ErrNone && g.summons(s, m) {
		return kafka.ErrRebalanceInProgress
	}
	return code
}

// summons reports whether a classic member must join again, and gives it its rebalance timeout to do so. It is left alone
// while a join would change nothing, since most such members stop reading for one.
func (g *Group) summons(s *Step, m *member) bool {
	moves := m.behind && (m.holdsUp() || len(g.withFree(m, m.assigned, 0)) > len(m.assigned))
	lags := g.mayBecomeClassic(s) && m.epoch != g.assignmentEpoch
	if !s.Writable || !s.Current || !g.plan.known || !moves && !lags {
		g.deadlines.setRevokeBy(m, 0)
		return false
	}
	if m.revokeBy == 0 {
		g.deadlines.setRevokeBy(m, s.Now+kafka.Timestamp(m.rebalanceTimeout))
	}
	return true
}

// Leave handles one member of a LeaveGroup. An administrator may name a static member of either protocol by its instance id.
func (g *Group) Leave(s *Step, id string, instance *string) kafka.ErrorCode {
	if m := g.static[text(instance)]; m != nil && id == "" {
		id = m.id
	}
	m, no := g.identify(id, text(instance))
	switch {
	case no != nil:
		return no.Code
	case !s.Writable:
		return kafka.ErrCoordinatorNotAvailable
	case !g.remove(s, m):
		return kafka.ErrCoordinatorLoadInProgress // come again for the rest
	}
	return kafka.ErrNone
}
