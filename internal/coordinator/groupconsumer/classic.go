package groupconsumer

import (
	"slices"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// ClassicMember describes a member that uses the classic protocol (JoinGroup and SyncGroup).
type ClassicMember struct {
	ID       string
	Instance *string
	Caller   Caller
	// SessionTimeout and RebalanceTimeout are in milliseconds.
	SessionTimeout, RebalanceTimeout int32
	// Protocols lists the member's protocols, whose names must be distinct. The group retains the slice and never
	// modifies it.
	Protocols  []wire.JoinGroupRequestProtocol
	Assignment []byte // set only when a group is upgraded or downgraded
}

// profile decodes the subscription in the member's first protocol. It returns the member's profile and the
// partitions that the member claims to own. ok is false if there is no valid subscription.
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

// Join handles the JoinGroup request of a classic member, and returns the member epoch as the generation. The
// request never waits for other members, and no member is made the leader: for a classic member, a rebalance is one
// step towards its target assignment. `fresh` is true if c.ID was generated for this request.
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
	// With stale metadata, owned partitions of a topic that this broker does not know yet would count as revoked.
	case !s.Current:
		return 0, kafka.ErrCoordinatorLoadInProgress
	case !s.Writable:
		return 0, kafka.ErrCoordinatorNotAvailable
	}
	var no *Refusal
	if m == nil {
		m, no = g.admit(s, old, c.ID, p, true)
	} else {
		p.instance = m.instance
		no = g.reconcile(s, m, p, ownedReport{present: true, owned: owned, final: true}, m.epoch)
	}
	if no != nil {
		return 0, no.Code
	}
	return m.epoch, kafka.ErrNone
}

// sharesProtocol reports whether all classic members would still have a protocol in common if the member `old` had
// the profile p. `old` is nil for a new member. Without a common protocol, the group could never be downgraded to a
// classic group.
func (g *Group) sharesProtocol(old *member, p *profile) bool {
	others, own := g.classics, nameCounts{}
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

// checkClassic validates the member id, instance id and generation of a SyncGroup or Heartbeat request, and renews
// the member's session.
func (g *Group) checkClassic(s *Step, id string, instance *string, generation int32) (*member, kafka.ErrorCode) {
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
	m, code := g.checkClassic(s, q.MemberID, q.InstanceID, q.Generation)
	switch {
	case code != kafka.ErrNone:
		return nil, code
	case q.ProtocolType != nil && *q.ProtocolType != ProtocolType:
		return nil, kafka.ErrInconsistentGroupProtocol
	case !s.Current: // With stale metadata, the assignment would omit topics that this broker does not know yet.
		return nil, kafka.ErrCoordinatorLoadInProgress
	// A member with partitions to revoke is not asked to rejoin yet, because it must first receive the reduced
	// assignment.
	case len(m.revoking) == 0 && g.needsRejoin(s, m):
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
	m, code := g.checkClassic(s, q.MemberID, q.InstanceID, q.Generation)
	if code == kafka.ErrNone && g.needsRejoin(s, m) {
		return kafka.ErrRebalanceInProgress
	}
	return code
}

// needsRejoin reports whether the classic member m must rejoin, and if so starts the member's rebalance timeout. A
// member is not asked to rejoin while a join would change nothing, because most classic consumers stop reading
// during a rebalance.
func (g *Group) needsRejoin(s *Step, m *member) bool {
	moves := m.offTarget && (m.ownsSurplus() || len(g.withUnowned(m, m.assigned, 0)) > len(m.assigned))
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

// Leave handles one member of a LeaveGroup request. An administrator may remove a static member of either protocol
// by giving only the instance id.
func (g *Group) Leave(s *Step, id string, instance *string) kafka.ErrorCode {
	kind, detail := clienthistory.Left, ""
	if m := g.static[text(instance)]; m != nil && id == "" {
		id, kind, detail = m.id, clienthistory.Removed, RemovedByAdmin
	}
	m, no := g.identify(id, text(instance))
	switch {
	case no != nil:
		return no.Code
	case !s.Writable:
		return kafka.ErrCoordinatorNotAvailable
	case !g.remove(s, m):
		// The batch is full. This retriable error makes the client repeat the request for the remaining members.
		return kafka.ErrCoordinatorLoadInProgress
	}
	g.note(s, kind, m).Detail = detail
	return kafka.ErrNone
}
