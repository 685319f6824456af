package share

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"holdfast/internal/coordinator/consumer"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// The member epochs with which a heartbeat joins and leaves.
const (
	epochJoin  = 0
	epochLeave = -1
)

// The longest member id is a UUID with dashes, as in Kafka. The longest name of a group is what a key can hold.
const (
	MemberIDMax = 36
	NameMax     = math.MaxInt16
)

// member is replaced, not changed, but for its deadline.
type member struct {
	consumer.Caller
	rack            string
	topics          []string // sorted
	assigned        []extent
	epoch, previous int32

	deadline kafka.Timestamp
	seq      effect.Seq // of its record
}

func (m *member) weight() int64 {
	n := memberWeight + len(m.ClientID) + len(m.Host) + len(m.Principal) + len(m.rack) + 24*len(m.assigned)
	for _, name := range m.topics {
		n += 16 + len(name)
	}
	return int64(n)
}

// Malformed says what is wrong with a heartbeat, if anything.
func Malformed(q *wire.ShareGroupHeartbeatRequest) string {
	blank := func(s string) bool { return strings.TrimSpace(s) == "" }
	switch {
	case blank(q.GroupID):
		return "the group id is empty: set group.id"
	case blank(q.MemberID), len(q.MemberID) > MemberIDMax:
		return "the member id is empty, or longer than 36 bytes"
	case q.RackID != nil && blank(*q.RackID):
		return "the rack is empty: give client.rack a value, or leave it out"
	case len(q.GroupID) > NameMax, q.RackID != nil && len(*q.RackID) > math.MaxInt16:
		return "the group id or the rack is longer than 32,767 bytes"
	case slices.ContainsFunc(q.SubscribedTopicNames, func(name string) bool { return len(name) > math.MaxInt16 }):
		return "the name of a topic is longer than 32,767 bytes"
	case q.MemberEpoch < epochLeave:
		return "the member epoch is below -1"
	case q.MemberEpoch == epochJoin && len(q.SubscribedTopicNames) == 0:
		return "the first heartbeat has no topics"
	}
	return ""
}

func refuse(code kafka.ErrorCode, format string, args ...any) *Refusal {
	return &Refusal{Code: code, Why: fmt.Sprintf(format, args...)}
}

// Heartbeat handles a well-formed ShareGroupHeartbeat for a name that no other kind of group has. The reply rests on after.
func (t *Table) Heartbeat(s *Step, who consumer.Caller, q *wire.ShareGroupHeartbeatRequest) (
	reply *wire.ShareGroupHeartbeatResponse, after effect.Seq, no *Refusal) {
	old, no := t.admit(s, q)
	if no != nil {
		return nil, 0, no
	}
	key := memberKey{q.GroupID, q.MemberID}
	if q.MemberEpoch == epochLeave {
		if !s.Writable {
			return nil, 0, consumer.Unwritable()
		}
		t.write(s, memberEntry{memberKey: key})
		return &wire.ShareGroupHeartbeatResponse{MemberID: &q.MemberID, MemberEpoch: epochLeave}, s.Seq, nil
	}
	m := old.after(s, who, q)
	switch asked := m.Caller != old.Caller || m.rack != old.rack || !slices.Equal(m.topics, old.topics); {
	case !asked && (slices.Equal(m.assigned, old.assigned) || !s.Writable):
		m = old
	case !s.Writable: // Java sends a new subscription once, so a false success would lose it
		return nil, 0, consumer.Unwritable()
	default:
		if no := t.save(s, key, old, m); no != nil {
			return nil, 0, no
		}
	}
	reply = &wire.ShareGroupHeartbeatResponse{MemberID: &q.MemberID, MemberEpoch: m.epoch, HeartbeatIntervalMillis: int32(s.Interval)}
	if q.MemberEpoch != m.epoch || q.SubscribedTopicNames != nil {
		reply.Assignment = &wire.ShareGroupHeartbeatResponseAssignment{}
		for _, x := range m.assigned {
			reply.Assignment.TopicPartitions = append(reply.Assignment.TopicPartitions,
				wire.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: x.id, Partitions: x.numbers()})
		}
	}
	return reply, m.seq, nil
}

func (x extent) numbers() []int32 {
	list := make([]int32, x.partitions)
	for i := range list {
		list[i] = int32(i)
	}
	return list
}

// admit finds the sender and renews its session. One that is new gets a blank member.
func (t *Table) admit(s *Step, q *wire.ShareGroupHeartbeatRequest) (*member, *Refusal) {
	var members map[string]*member
	if g := t.groups[q.GroupID]; g != nil {
		members = g.members
	}
	m := members[q.MemberID]
	switch {
	case m == nil && q.MemberEpoch != epochJoin:
		return nil, refuse(kafka.ErrUnknownMemberID, "the group has no member %s: join again", q.MemberID)
	case m == nil && len(members) >= s.MaxSize:
		return nil, refuse(kafka.ErrGroupMaxSizeReached, "the group has %d members, and group.share.max.size allows no more", len(members))
	case m == nil:
		return &member{}, nil
	case q.MemberEpoch > epochJoin && q.MemberEpoch != m.epoch && q.MemberEpoch != m.previous:
		return nil, refuse(kafka.ErrFencedMemberEpoch, "the member has epoch %d, not %d: join again", m.epoch, q.MemberEpoch)
	}
	t.renew(s, m)
	return m, nil
}

// after is the member as a heartbeat and the metadata would have it.
func (m *member) after(s *Step, who consumer.Caller, q *wire.ShareGroupHeartbeatRequest) *member {
	next := *m
	next.Caller, next.assigned = who, nil
	if q.RackID != nil {
		next.rack = *q.RackID
	}
	if q.SubscribedTopicNames != nil {
		next.topics = slices.Compact(slices.Sorted(slices.Values(q.SubscribedTopicNames)))
	}
	for _, name := range next.topics {
		if id, n := s.Metadata.Topic(name); n > 0 && s.Metadata.MayDescribe(who, name) {
			next.assigned = append(next.assigned, extent{id, n})
		}
	}
	if !s.Current && slices.Equal(next.topics, m.topics) {
		next.assigned = m.assigned
	}
	return &next
}

// save stores a member that has changed, with the topics that are new to its group.
func (t *Table) save(s *Step, key memberKey, old, m *member) *Refusal {
	g, more := t.groups[key.group], Weight{Members: m.weight()}
	if g == nil {
		g, more.States = &group{}, groupWeight+int64(len(key.group))
	}
	if old.epoch != 0 {
		more.Members -= old.weight()
	}
	entries := []entry{memberEntry{key, m}}
	if old.epoch == 0 || !slices.Equal(m.assigned, old.assigned) {
		m.previous, m.epoch = old.epoch, max(g.epoch, old.epoch, s.EpochFloor)+1
		entries = append(entries, groupEntry{key.group, m.epoch})
	}
	size := len(entries[0].value()) + 2*(len(key.group)+recordWeight)
	mayBeCopied := g.mayBeCopied()
	for _, name := range m.topics {
		if !g.reads(name) {
			entries = append(entries, topicEntry{key.group, name, g.firstExtent(s, name, mayBeCopied)})
			more.States += topicWeight + int64(len(name))
			size += len(key.group) + len(name) + recordWeight
		}
	}
	switch {
	case size > s.Room:
		return refuse(kafka.ErrInvalidRequest, "the subscription is too large to be stored: name fewer topics")
	case s.crowds(more):
		return refuse(kafka.ErrGroupMaxSizeReached,
			"the groups of this broker have reached their memory limit: delete those that are unused")
	}
	for _, e := range entries {
		t.write(s, e)
	}
	t.grown = t.grown || !slices.Equal(m.topics, old.topics) // a mirror may have waited for this member
	t.renew(s, m)
	return nil
}

// recordWeight is what a record takes in a batch besides its names, at most.
const recordWeight = 128

func (t *Table) renew(s *Step, m *member) {
	m.deadline = s.Now + s.Session
	if t.due == 0 || m.deadline < t.due {
		t.due = m.deadline
	}
}

// Loaded ends the replay: each member of a group gets a fresh session.
func (t *Table) Loaded(now kafka.Timestamp, session func(group string) kafka.Timestamp) {
	for _, g := range t.groups {
		s := &Step{Step: consumer.Step{Now: now, Session: session(g.name)}}
		for _, m := range g.members {
			t.renew(s, m)
		}
	}
}

// Next is when Tick has something to do, if ever.
func (t *Table) Next() (kafka.Timestamp, bool) { return t.due, t.due != 0 }

// tickGap is the least time between two looks at all members, in milliseconds.
const tickGap = 250

// Tick removes the members whose sessions have ended, and the states of topics that are gone.
func (t *Table) Tick(s *Step) {
	if t.due == 0 || s.Now < t.due {
		return
	}
	next := kafka.Timestamp(math.MaxInt64)
	for _, g := range t.sorted() {
		for _, id := range slices.Sorted(maps.Keys(g.members)) {
			if m := g.members[id]; m.deadline > s.Now || !s.Writable || s.isFull() {
				next = min(next, m.deadline)
				continue
			}
			t.write(s, memberEntry{memberKey: memberKey{g.name, id}})
		}
	}
	t.removeDoomed(s)
	switch {
	case len(t.doomed) > 0:
		t.due = s.Now + tickGap
	case next == math.MaxInt64:
		t.due = 0
	default:
		t.due = max(next, s.Now+tickGap)
	}
}
