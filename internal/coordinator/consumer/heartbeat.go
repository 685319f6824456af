package consumer

import (
	"slices"
	"strings"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Heartbeat handles ConsumerGroupHeartbeat. A refusal writes nothing. A reply may leave when the records numbered after are
// committed: those of its member, so that a stalled log does not end the sessions of the others.
func (g *Group) Heartbeat(s *Step, r *Request) (reply *wire.ConsumerGroupHeartbeatResponse, after effect.Seq, no *Refusal) {
	if name := r.q.ServerAssignor; name != nil && !slices.Contains(s.Assignors, *name) {
		return nil, 0, refuse(kafka.ErrUnsupportedAssignor, "there is no assignor %.100q: set group.remote.assignor to one of %s",
			*name, strings.Join(s.Assignors, ", "))
	}
	var m *member
	if r.Joins() {
		m, no = g.join(s, r)
	} else {
		m, no = g.identify(r.id, text(r.q.InstanceID))
	}
	switch {
	case no != nil || r.Joins():
	case m.isClassic():
		no = refuse(kafka.ErrUnknownMemberID, "the member has joined with the classic protocol: join again")
	case r.q.MemberEpoch < 0:
		return &wire.ConsumerGroupHeartbeatResponse{MemberID: &r.id, MemberEpoch: r.q.MemberEpoch}, s.Seq, g.leave(s, m, r.q.MemberEpoch)
	default:
		no = g.beat(s, m, r)
	}
	if no != nil {
		return nil, 0, no
	}
	return g.answer(s, m, r), m.seq, nil
}

// identify finds the member that a request names.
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
	p := r.over(profile{})
	old := g.members[r.id]
	if old != nil && old.instance != p.instance {
		return nil, refuse(kafka.ErrInvalidRequest, "the member id is in use with another instance id: join with a new member id")
	}
	if old != nil {
		g.renew(s, old)
	} else if old = g.static[p.instance]; old != nil && !old.away && !old.isClassic() {
		return nil, refuse(kafka.ErrUnreleasedInstanceID, "another member has this instance id and has not left: "+
			"give each process its own group.instance.id, or wait until the other's session has ended")
	}
	// A join under a known id may be a late copy of an earlier one, while the member reads on.
	return g.admit(s, old, r.id, p, old == nil || old.away || old.id != r.id)
}

// leave removes m, or keeps the partitions of a static member for its next run.
func (g *Group) leave(s *Step, m *member, epoch int32) *Refusal {
	if !s.Writable {
		return Unwritable()
	}
	if epoch == epochLeave {
		if !g.remove(s, m) {
			return Unwritable()
		}
		return nil
	}
	next := *m
	next.away, next.revoking, next.revokeBy = true, nil, 0
	if m.away { // the reply was lost, and this one must wait for a record too
		s.Write(g.name.holdingRecord(m.id, &m.holding))
	}
	_, no := g.store(s, m, next)
	return no
}

// beat is the heartbeat of a member that stays.
func (g *Group) beat(s *Step, m *member, r *Request) *Refusal {
	// A claim of a partition that is not its own changes nothing, and the reply repeats its assignment.
	if epoch := r.q.MemberEpoch; m.away || epoch != m.epoch && epoch != m.previous {
		return refuse(kafka.ErrFencedMemberEpoch, "member epoch %d is not the member's: give up all partitions and join again", epoch)
	}
	heard := r.report
	saidBefore := heard.fingerprint() == m.reported || m.reported == 0 // after a load, any report may be the last one
	heard.repeated = heard.given && r.q.RebalanceTimeoutMillis >= 0 && saidBefore
	if s.Writable || !g.Plants(mutantNoRenewal) {
		g.renew(s, m)
	}
	p := r.over(m.profile)
	if no := g.checkPatterns(&p); no != nil {
		return no
	}
	said, told := !p.equal(&m.profile), m.assigned
	switch {
	case !s.Writable && g.Plants(mutantFalseSuccess):
	case !s.Writable && len(m.revoking) > 0 && r.report.releases(m):
		g.deadlines.setRevokeBy(m, s.Now+kafka.Timestamp(m.rebalanceTimeout)) // it has done its part
		return Unwritable()
	case !s.Writable && said:
		return Unwritable() // clients say it only once, unless they get an error
	case s.Writable && (said || m.behind || m.epoch != g.assignmentEpoch && !g.isPending()):
		if no := g.move(s, m, p, heard, r.q.MemberEpoch); no != nil {
			return no
		}
	}
	if r.report.given {
		// A report confirms no assignment that is newer than itself: the member may be about to take up the one before.
		m.confirmed = same(m.assigned, r.report.holds) && slices.Equal(told, m.assigned)
		m.reported = heard.fingerprint()
	}
	return nil
}

func (g *Group) answer(s *Step, m *member, r *Request) *wire.ConsumerGroupHeartbeatResponse {
	reply := &wire.ConsumerGroupHeartbeatResponse{MemberID: &r.id, MemberEpoch: m.epoch, HeartbeatIntervalMillis: int32(g.interval(s, m))}
	// A client repeats its rebalance timeout when it joins and after an error.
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

// The heartbeat intervals of a group that is changing, in ms.
const (
	shortestInterval = 100
	waitingInterval  = 500 // the longest for a member that has not reached its target
)

// interval is when m should come again. A member hears of a move only at its next heartbeat, and one change seldom comes
// alone. So the interval is a quarter of the time since the last change, and back at 5 s after 20 s. A group of any size
// sends at most 2,000 heartbeats a second because of this.
func (g *Group) interval(s *Step, m *member) kafka.Timestamp {
	interval := (s.Now - g.changedAt) / 4
	if m.behind || g.isPending() {
		interval = min(interval, waitingInterval)
	}
	return min(s.Interval, max(interval, shortestInterval, kafka.Timestamp(len(g.members)/2)))
}
