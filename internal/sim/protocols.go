package sim

import (
	kip848 "holdfast/internal/coordinator/consumer"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/host"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// alone is assign(): it takes every partition, and asks nobody.
type alone struct{ *member }

func (m alone) join() {
	for i := range m.claims {
		m.claims[i] = &claim{position: kafka.NoOffset}
	}
}

func (alone) leave() {}

// classic is the protocol of JoinGroup and SyncGroup, with an eager assignor. An assignment has a byte for each partition.
type classic struct{ *member }

const rebalanceLimit = memberSession + 2*memberBeat

func (m classic) join() {
	m.own(nil)
	m.lease = 0
	q := &wire.JoinGroupRequest{Group: m.of.name, MemberID: m.id, ProtocolType: "world",
		SessionTimeoutMillis: int32(memberSession.Milliseconds()), RebalanceTimeoutMillis: int32(rebalanceLimit.Milliseconds()),
		Protocols: []wire.JoinGroupRequestProtocol{{Name: "random"}}}
	m.call(rebalanceLimit+requestLimit, func(h *groupHost, w *purgatory.Waiter) *host.Ticket {
		return h.Join(w, group.Caller{ClientID: m.name}, "", 5, q)
	}, func(a groupAnswer) {
		switch r, ok := a.Value.(*wire.JoinGroupResponse); {
		case !ok:
			m.later(m.join)
		case kafka.ErrorCode(r.ErrorCode) == kafka.ErrMemberIDRequired:
			m.id = r.MemberID
			m.join()
		case m.goesOn(r.ErrorCode):
			m.epoch = r.Generation
			m.sync(r.Members)
		}
	})
}

// goesOn joins again after a refusal.
func (m classic) goesOn(answer int16) bool {
	switch code := kafka.ErrorCode(answer); {
	case code == kafka.ErrNone:
		return true
	case code == kafka.ErrUnknownMemberID:
		m.id = ""
		m.own(nil)
	case code != kafka.ErrRebalanceInProgress && code != kafka.ErrIllegalGeneration && !code.Retriable():
		m.w.find("%s of %q is told %v", m.name, m.of.name, code)
	}
	m.later(m.join)
	return false
}

// sync assigns, if it was told the members.
func (m classic) sync(members []wire.JoinGroupResponseMember) {
	q := &wire.SyncGroupRequest{Group: m.of.name, MemberID: m.id, Generation: m.epoch}
	for turn, i := range m.w.r.Perm(len(members)) {
		share := wire.SyncGroupRequestGroupAssignment{MemberID: members[i].MemberID}
		for p := turn; p < len(m.claims); p += len(members) {
			share.MemberAssignment = append(share.MemberAssignment, byte(p))
		}
		q.GroupAssignment = append(q.GroupAssignment, share)
	}
	m.call(rebalanceLimit, func(h *groupHost, w *purgatory.Waiter) *host.Ticket { return h.Sync(w, q) }, func(a groupAnswer) {
		switch r, ok := a.Value.(*wire.SyncGroupResponse); {
		case !ok:
			m.later(m.join)
		case m.goesOn(r.ErrorCode):
			var share []int32
			for _, p := range r.MemberAssignment {
				share = append(share, int32(p))
			}
			m.renew(a)
			m.own(share)
			m.later(m.beat)
		}
	})
}

func (m classic) beat() {
	q := &wire.HeartbeatRequest{Group: m.of.name, MemberID: m.id, Generation: m.epoch}
	m.call(requestLimit, func(h *groupHost, w *purgatory.Waiter) *host.Ticket { return h.Heartbeat(w, q) }, func(a groupAnswer) {
		switch r, ok := a.Value.(*wire.HeartbeatResponse); {
		case !ok:
			m.later(m.beat)
		case m.goesOn(r.ErrorCode):
			m.renew(a)
			m.later(m.beat)
		}
	})
}

func (m classic) leave() {
	q := &wire.LeaveGroupRequest{Group: m.of.name, MemberID: m.id}
	m.call(requestLimit, func(h *groupHost, w *purgatory.Waiter) *host.Ticket { return h.Leave(w, 2, q) }, func(groupAnswer) {})
}

// incremental is the protocol of KIP-848. It subscribes to both names of the topic, and reads no other that has one of them.
type incremental struct {
	*member
	// owned is what it reports, and target what it was told last.
	owned, target []wire.ConsumerGroupHeartbeatRequestTopic
}

func (m *incremental) join() {
	m.id, m.epoch, m.lease, m.target = m.name, 0, 0, nil
	m.reconcile()
	m.beat()
}

func (m *incremental) leave() {
	m.id, m.epoch = m.name, -1
	m.beat()
}

func (m *incremental) reconcile() {
	m.owned = append([]wire.ConsumerGroupHeartbeatRequestTopic{}, m.target...)
	var share []int32
	for _, t := range m.owned {
		if t.TopicID == m.w.load.topic {
			share = t.Partitions
		}
	}
	m.own(share)
}

func (m *incremental) beat() {
	q := &wire.ConsumerGroupHeartbeatRequest{Group: m.of.name, MemberID: m.id, MemberEpoch: m.epoch, Topics: m.owned,
		SubscribedTopicNames: []string{topicName, otherName}, RebalanceTimeoutMillis: 300_000}
	if m.w.plant.freeUnrevoked {
		q.Topics = q.Topics[:0]
	}
	request, refusal := kip848.NewRequest(q, 1, kip848.Caller{}, nil)
	if refusal != nil {
		m.w.find("a heartbeat of %s is refused: %s", m.name, refusal.Why)
	}
	m.call(requestLimit, func(h *groupHost, w *purgatory.Waiter) *host.Ticket { return h.ConsumerHeartbeat(w, request) }, m.answered)
}

// answered at times misses the answer, or takes its epoch and stays an assignment behind.
func (m *incremental) answered(a groupAnswer) {
	w := m.w
	r, ok := a.Value.(*wire.ConsumerGroupHeartbeatResponse)
	if !ok || !w.healing && w.chance(10) {
		m.later(m.beat)
		return
	}
	w.note("%s has %v in epoch %d, and is told code %d, epoch %d, %v", m.name, m.owned, m.epoch, r.ErrorCode, r.MemberEpoch, r.Assignment)
	switch code := kafka.ErrorCode(r.ErrorCode); {
	case code == kafka.ErrFencedMemberEpoch, code == kafka.ErrUnknownMemberID, code == kafka.ErrGroupIDNotFound:
		w.count("members told " + code.Error())
		m.join()
		return
	case code == kafka.ErrNone:
		m.take(r)
		m.renew(a)
	case !code.Retriable():
		w.find("%s of %q is told %v", m.name, m.of.name, code)
	}
	m.later(m.beat)
}

func (m *incremental) take(r *wire.ConsumerGroupHeartbeatResponse) {
	m.epoch = r.MemberEpoch
	if r.Assignment != nil {
		m.target = nil
		for _, t := range r.Assignment.Topics {
			m.target = append(m.target, wire.ConsumerGroupHeartbeatRequestTopic(t))
		}
	}
	if m.w.healing || !m.w.chance(3) {
		m.reconcile()
	}
}
