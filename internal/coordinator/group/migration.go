package group

import (
	"maps"
	"slices"

	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// A group is converted between the classic and the consumer protocol in a single batch, which holds the records of
// the new format and the tombstones of the old format. After any compaction or coordinator failover, the group
// therefore exists in exactly one format.

// upgraded returns a consumer-protocol group built from the classic or newly created group d.g. It changes only
// d.step, so the caller can still discard the result.
func (d consumerCall) upgraded(r *groupconsumer.Request) (*groupconsumer.Group, *groupconsumer.Refusal) {
	g := d.g
	d.step.Room -= len(encodeGroupKey(g.name)) + recordOverhead
	switch {
	case !r.Joins():
		// Return UNKNOWN_MEMBER_ID, after which clients rejoin. GROUP_ID_NOT_FOUND would be fatal for them.
		return nil,
			&groupconsumer.Refusal{Code: kafka.ErrUnknownMemberID, Why: "the group has no members with this protocol: join again"}
	case g.phase == empty:
		return groupconsumer.New(g.name, g.generation), nil
	case r.IsStreams():
		return nil, groupconsumer.OtherProtocol()
	case g.protocolType != consumerProtocol:
		return nil, &groupconsumer.Refusal{Code: kafka.ErrGroupIDNotFound, Why: "the group is not one of consumers: use another group.id"}
	case g.phase != stable && (d.step.Upgrade || len(g.members) == 0):
		// Postpone the upgrade, because the owner of each partition is known only between two rebalances.
		return nil, &groupconsumer.Refusal{Code: kafka.ErrCoordinatorLoadInProgress, Why: "try again after the group's rebalance"}
	}
	from := groupconsumer.Classic{Generation: g.generation}
	for m := g.first; m != nil; m = m.next {
		from.Members = append(from.Members, groupconsumer.ClassicMember{
			ID: m.id, Instance: m.instance, Caller: groupconsumer.Caller{ClientID: m.caller.ClientID, Host: m.caller.Host},
			SessionTimeout: m.sessionTimeout, RebalanceTimeout: m.rebalanceTimeout, Protocols: m.protocols, Assignment: m.assignment,
		})
	}
	return groupconsumer.FromClassic(d.step, g.name, from)
}

// endClassic removes the classic members, pending member ids and classic record of a group that is being upgraded.
// The group is stable or empty, so no JoinGroup or SyncGroup request is waiting.
func (d consumerCall) endClassic() {
	o, g := d.o, d.g
	for g.first != nil {
		o.remove(g, g.first)
	}
	for _, id := range slices.Sorted(maps.Keys(g.pending)) {
		o.withdraw(g, id)
	}
	if g.saved {
		o.record(encodeGroupKey(g.name), nil)
	}
	o.timers.cancel(&g.deadline)
	g.saved, g.protocol, g.subscribed = false, nil, nil
}

// downgrade converts the group to a classic group if only classic members are left and all of them have reconciled.
// If the records do not fit into one batch, the group keeps the consumer protocol, which serves classic members
// too.
func (d consumerCall) downgrade() {
	to, ok := d.g.consumer.ToClassic(d.step)
	if !ok {
		return
	}
	// The classic record names no group leader, because no member knows that it would be the leader. A rebalance
	// elects one, either below or after a coordinator load.
	s := &saved{protocolType: consumerProtocol, generation: to.Generation, protocol: &to.Protocol, since: d.o.wall}
	for _, m := range to.Members {
		i := slices.IndexFunc(m.Protocols, func(p wire.JoinGroupRequestProtocol) bool { return p.Name == to.Protocol })
		s.members = append(s.members, savedMember{
			id: m.ID, instance: m.Instance, clientID: m.Caller.ClientID, host: m.Caller.Host, assignment: m.Assignment,
			rebalanceTimeout: m.RebalanceTimeout, sessionTimeout: m.SessionTimeout, subscription: m.Protocols[i].Metadata,
		})
	}
	if !d.becomeClassic(s) {
		return
	}
	for m := d.g.first; m != nil; m = m.next {
		d.o.renew(m)
	}
	d.o.rebalanceBecause(d.g, "the group has returned to the classic protocol")
}

// becomeClassic replaces the consumer-protocol group with the classic group s, in memory and in the log. It returns
// false and changes nothing if the records do not fit into the batch.
func (d consumerCall) becomeClassic(s *saved) bool {
	o, g := d.o, d.g
	records := append(g.consumer.Tombstones(), Record{Key: encodeGroupKey(g.name), Value: encodeGroup(s)})
	size := o.bytes
	for _, r := range records {
		size += len(r.Key) + len(r.Value) + recordOverhead
	}
	if size > o.settings.MaxBatchBytes {
		return false
	}
	for _, r := range records {
		o.record(r.Key, r.Value)
	}
	o.timers.cancel(&g.deadline)
	g.consumer = nil
	g.restore(s)
	return true
}

// join handles a JoinGroup request for a consumer-protocol group. If the group is empty, join converts it to a
// classic group and returns false. The caller must then handle the request as for any classic group.
func (d consumerCall) join(call CallID, r *JoinRequest) (answered bool) {
	o, g := d.o, d.g
	switch {
	case r.ProtocolType == "" || len(r.Protocols) == 0, g.phase != empty && (r.ProtocolType != consumerProtocol || g.isStreams()):
		o.refuseJoin(call, r.MemberID, kafka.ErrInconsistentGroupProtocol)
	case g.phase == empty && r.MemberID != "":
		o.refuseJoin(call, r.MemberID, kafka.ErrUnknownMemberID)
	case g.phase == empty:
		if d.step.Writable && d.becomeClassic(&saved{protocolType: consumerProtocol, generation: g.consumer.Epoch(), since: g.since}) {
			return false
		}
		o.refuseJoin(call, r.MemberID, kafka.ErrCoordinatorNotAvailable)
	case r.MemberID == "" && r.InstanceID == nil && r.Version >= joinNeedsID:
		// A consumer-protocol group accepts any member id, so the new id does not have to be remembered.
		o.refuseJoin(call, r.NewMemberID, kafka.ErrMemberIDRequired)
	default:
		d.joinMember(call, r)
	}
	return true
}

func (d consumerCall) joinMember(call CallID, r *JoinRequest) {
	m := groupconsumer.ClassicMember{
		ID: r.MemberID, Instance: r.InstanceID,
		Caller: groupconsumer.Caller{ClientID: r.Caller.ClientID, Host: r.Caller.Host, Principal: r.Principal,
			UserGroups: r.UserGroups},
		SessionTimeout: r.SessionTimeoutMillis, RebalanceTimeout: rebalanceTimeoutOf(r), Protocols: cloneProtocols(r.Protocols),
	}
	if m.ID == "" {
		m.ID = r.NewMemberID
	}
	d.step.ClientReason = orEmpty(r.Reason)
	generation, code := d.g.consumer.Join(d.step, m, r.MemberID == "")
	d.end()
	if code != kafka.ErrNone {
		d.o.refuseJoin(call, r.MemberID, code)
		return
	}
	response := wire.NewJoinGroupResponse()
	response.Generation, response.MemberID = generation, m.ID
	response.ProtocolType, response.Protocol = new(consumerProtocol), &m.Protocols[0].Name
	d.o.reply(call, &response)
	d.downgrade()
}

func (d consumerCall) sync(call CallID, r *wire.SyncGroupRequest) kafka.ErrorCode {
	defer d.end()
	response, code := d.g.consumer.Sync(d.step, r)
	if code == kafka.ErrNone {
		d.o.reply(call, response)
	}
	return code
}

func (d consumerCall) classicHeartbeat(r *wire.HeartbeatRequest) kafka.ErrorCode {
	defer d.end()
	code := d.g.consumer.ClassicHeartbeat(d.step, r)
	if code == kafka.ErrFencedInstanceID {
		d.o.history.AddFenced(d.g.name, r.MemberID, d.o.wall)
	}
	return code
}

func (d consumerCall) leave(who *wire.LeaveGroupRequestMember) kafka.ErrorCode {
	defer d.end()
	d.step.ClientReason = orEmpty(who.Reason)
	return d.g.consumer.Leave(d.step, who.MemberID, who.InstanceID)
}
