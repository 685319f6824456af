package groupconsumer

import (
	"slices"
	"strings"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/streamstopology"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Heartbeat handles a ConsumerGroupHeartbeat request. A rejected request writes nothing. The reply may be sent once
// the records with the sequence number `after` are committed. Those are normally only the member's own records, so
// that a stalled log does not expire the sessions of the other members.
func (g *Group) Heartbeat(s *Step, r *Request) (reply *wire.ConsumerGroupHeartbeatResponse, after effect.Seq, no *Refusal) {
	if name := r.q.ServerAssignor; name != nil && !slices.Contains(s.Assignors, *name) {
		return nil, 0, refuse(kafka.ErrUnsupportedAssignor, "there is no assignor %.100q: set group.remote.assignor to one of %s",
			*name, strings.Join(s.Assignors, ", "))
	}
	m, no := g.accept(s, r)
	switch {
	case no != nil:
		return nil, 0, no
	case r.q.MemberEpoch < 0:
		return &wire.ConsumerGroupHeartbeatResponse{MemberID: &r.id, MemberEpoch: r.q.MemberEpoch}, s.Seq, nil
	}
	return g.heartbeatResponse(s, m, r), m.seq, nil
}

// accept applies a heartbeat of either protocol, and returns its member.
func (g *Group) accept(s *Step, r *Request) (*member, *Refusal) {
	if r.Joins() {
		return g.join(s, r)
	}
	m, no := g.identify(r.id, text(r.q.InstanceID))
	switch {
	case no != nil:
		return nil, no
	case m.isClassic():
		return nil, refuse(kafka.ErrUnknownMemberID, "the member has joined with the classic protocol: join again")
	case r.q.MemberEpoch < 0:
		return m, g.leave(s, m, r.q.MemberEpoch)
	}
	return m, g.regularHeartbeat(s, m, r)
}

// identify returns the member with the given member id and instance id, or an UNKNOWN_MEMBER_ID or
// FENCED_INSTANCE_ID refusal.
func (g *Group) identify(id, instance string) (*member, *Refusal) {
	m := g.members[id]
	switch owner := g.static[instance]; {
	case owner != nil && owner != m:
		return nil, refuse(kafka.ErrFencedInstanceID, "another process has taken over the instance id: give each its own group.instance.id")
	case m == nil || m.instance != instance && instance != "":
		return nil, refuse(kafka.ErrUnknownMemberID, "the group has no such member, perhaps because its session has ended: join again")
	}
	return m, nil
}

func (g *Group) join(s *Step, r *Request) (*member, *Refusal) {
	p := r.updatedProfile(profile{})
	old := g.members[r.id]
	if old != nil && old.instance != p.instance {
		return nil, refuse(kafka.ErrInvalidRequest, "the member id is in use with another instance id: join with a new member id")
	}
	if old != nil {
		g.renew(s, old)
	} else if old = g.static[p.instance]; old != nil && !old.leftForRestart && !old.isClassic() {
		return nil, refuse(kafka.ErrUnreleasedInstanceID, "another member has this instance id and has not left: "+
			"give each process its own group.instance.id, or wait until the other's session has ended")
	}
	// A join with a known member id may be a delayed duplicate of an earlier join, so the member may still be
	// reading its partitions.
	return g.admit(s, old, r.id, p, old == nil || old.leftForRestart || old.id != r.id)
}

// leave removes member m. If m is a static member that leaves temporarily (epoch -2), leave instead keeps the
// member's partitions for its restart.
func (g *Group) leave(s *Step, m *member, epoch int32) *Refusal {
	if !s.Writable {
		return Unwritable()
	}
	if epoch == epochLeave {
		if !g.remove(s, m) {
			return Unwritable()
		}
		g.note(s, clienthistory.Left, m)
		return nil
	}
	next := *m
	next.leftForRestart, next.revoking, next.ownedRevoking, next.revokeBy = true, nil, false, 0
	// If the member has already left for a restart, this request is a retry after a lost reply. Write the record
	// again, so that this reply also waits for a commit.
	if m.leftForRestart {
		s.Write(g.name.assignmentRecord(m.id, &m.currentAssignment))
	}
	isRetry := m.leftForRestart
	_, no := g.store(s, m, next)
	if no == nil && !isRetry {
		g.note(s, clienthistory.Left, m).StartsRebalance = false
	}
	return no
}

// regularHeartbeat handles a heartbeat that neither joins nor leaves the group.
func (g *Group) regularHeartbeat(s *Step, m *member, r *Request) *Refusal {
	// Only the epoch can fence a member. If the member claims to own a partition that it was not assigned, nothing
	// changes and the reply repeats the assignment.
	if epoch := r.q.MemberEpoch; m.leftForRestart || epoch != m.epoch && epoch != m.previous {
		return refuse(kafka.ErrFencedMemberEpoch, "member epoch %d is not the member's: give up all partitions and join again", epoch)
	}
	report := m.reportIn(r)
	if s.Writable || !g.Plants(mutantNoRenewal) {
		g.renew(s, m)
	}
	p := r.updatedProfile(m.profile)
	if no := g.checkPatterns(&p); no != nil {
		return no
	}
	changed, assignedBefore := !p.equal(&m.profile), m.assigned
	switch {
	case !s.Writable && g.Plants(mutantFalseSuccess):
	case !s.Writable && len(m.revoking) > 0 && r.report.releases(m):
		// The member has revoked in time and only the write fails, so restart the member's rebalance timeout.
		g.deadlines.setRevokeBy(m, s.Now+kafka.Timestamp(m.rebalanceTimeout))
		return Unwritable()
	case !s.Writable && changed:
		// The change cannot be stored, so fail the request: a client sends a changed field only once unless it gets
		// an error.
		return Unwritable()
	case s.Writable && (changed || m.offTarget || m.epoch != g.assignmentEpoch && !g.isTargetPending()):
		if no := g.reconcile(s, m, p, report, r.q.MemberEpoch); no != nil {
			return no
		}
	}
	if r.report.present {
		// The reported partitions cannot confirm an assignment that this heartbeat has just changed, because the
		// member may be about to apply the previous assignment.
		m.confirmed = same(m.assigned, r.report.owned) && slices.Equal(assignedBefore, m.assigned)
		m.reported = report.fingerprint()
	}
	if r.report.present && r.IsStreams() {
		claimed, _ := split(m.held(), r.report.owned)
		m.claimed = partitionsOf(claimed)
	}
	return nil
}

func (g *Group) heartbeatResponse(s *Step, m *member, r *Request) *wire.ConsumerGroupHeartbeatResponse {
	reply := &wire.ConsumerGroupHeartbeatResponse{MemberID: &r.id, MemberEpoch: m.epoch, HeartbeatIntervalMillis: int32(g.interval(s, m))}
	// Omit the assignment if the member has confirmed it, unless the request is a full one. A client sends its
	// rebalance timeout when it joins and after an error.
	if m.confirmed && r.q.RebalanceTimeoutMillis < 0 && r.q.MemberEpoch == m.epoch {
		return reply
	}
	reply.Assignment = &wire.ConsumerGroupHeartbeatResponseAssignment{Topics: []wire.ConsumerGroupHeartbeatResponseAssignmentTopic{}}
	for id, numbers := range byTopic(partitionsOf(m.assigned)) {
		topic := wire.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: id, Partitions: numbers}
		reply.Assignment.Topics = append(reply.Assignment.Topics, topic)
	}
	return reply
}

// These are the shortened heartbeat intervals for a group that is rebalancing, in milliseconds.
const (
	shortestInterval = 100
	waitingInterval  = 500 // upper limit for a member that has not reached its target
)

// interval returns the heartbeat interval for member m. A member learns of a new assignment only at its next
// heartbeat, and changes tend to come in bursts. The interval is therefore a quarter of the time since the last
// change, and is back at the default of 5 s after 20 s. A lower limit that grows with the group keeps the shortened
// intervals from causing more than 2,000 heartbeats per second.
func (g *Group) interval(s *Step, m *member) kafka.Timestamp {
	configured := s.Interval
	if g.streams != nil {
		configured = s.Streams.Interval
	}
	if g.streams.status() == streamstopology.MissingSourceTopics { // A client waits two intervals for the topic, and then fails.
		return configured
	}
	if g.streams.waitsForMemory() {
		return configured
	}
	if g.streams.isDelayed() && s.Now < g.plan.notBefore { // A client logs a warning for each heartbeat until then.
		return min(configured, g.plan.notBefore-s.Now+shortestInterval)
	}
	interval := (s.Now - g.changedAt) / 4
	if m.offTarget || g.isTargetPending() {
		interval = min(interval, waitingInterval)
	}
	return min(configured, max(interval, shortestInterval, kafka.Timestamp(len(g.members)/2)))
}
