package sharegroup

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// The member epochs with which a heartbeat joins and leaves the group.
const (
	epochJoin  = 0
	epochLeave = -1
)

// MemberIDMax is the length of a UUID with dashes, as in Kafka. NameMax is the length of the longest group name
// that fits into a record key.
const (
	MemberIDMax = 36
	NameMax     = math.MaxInt16
)

// member is a member of a share group. Except for its deadline, a stored member is never modified; a change
// replaces it with a copy.
type member struct {
	groupconsumer.Caller
	rack            string
	topics          []string // topics are the subscribed topic names, sorted.
	assigned        []topicSize
	epoch, previous int32

	deadline kafka.Timestamp
	seq      effect.Seq // seq is the sequence number of the write that stored this member.
}

func (m *member) weight() int64 {
	n := memberWeight + len(m.ClientID) + len(m.Host) + len(m.Principal) + len(m.rack) + 24*len(m.assigned)
	for _, name := range m.topics {
		n += 16 + len(name)
	}
	return int64(n)
}

// Malformed describes what is wrong with a heartbeat request, or returns "" if the request is valid.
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

// Heartbeat handles a well-formed ShareGroupHeartbeat request. The caller has checked that no group of another type
// has the same name. The reply may be sent once the write `after` is committed.
func (t *Table) Heartbeat(s *Step, who groupconsumer.Caller, q *wire.ShareGroupHeartbeatRequest) (
	reply *wire.ShareGroupHeartbeatResponse, after effect.Seq, no *Refusal) {
	old, no := t.admit(s, q)
	if no != nil {
		return nil, 0, no
	}
	key := memberKey{q.GroupID, q.MemberID}
	if q.MemberEpoch == epochLeave {
		if !s.Writable {
			return nil, 0, groupconsumer.Unwritable()
		}
		t.write(s, memberEntry{memberKey: key})
		return &wire.ShareGroupHeartbeatResponse{MemberID: &q.MemberID, MemberEpoch: epochLeave}, s.Seq, nil
	}
	m := old.updatedBy(s, who, q)
	switch asked := m.Caller != old.Caller || m.rack != old.rack || !slices.Equal(m.topics, old.topics); {
	case !asked && (slices.Equal(m.assigned, old.assigned) || !s.Writable):
		m = old
	// The Java client sends a new subscription only once, so reporting success without storing it would lose it.
	case !s.Writable:
		return nil, 0, groupconsumer.Unwritable()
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

func (x topicSize) numbers() []int32 {
	list := make([]int32, x.partitions)
	for i := range list {
		list[i] = int32(i)
	}
	return list
}

// admit validates the member id and epoch of a heartbeat, renews the member's session, and returns the member. For
// a new member it returns an empty member.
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
		return nil, refuse(kafka.ErrGroupMaxSizeReached, "the group has %s, and group.share.max.size allows no more",
			units.Plural(len(members), "member"))
	case m == nil:
		return &member{}, nil
	case q.MemberEpoch > epochJoin && q.MemberEpoch != m.epoch && q.MemberEpoch != m.previous:
		return nil, refuse(kafka.ErrFencedMemberEpoch, "the member has epoch %d, not %d: join again", m.epoch, q.MemberEpoch)
	}
	t.renew(s, m)
	return m, nil
}

// updatedBy returns a copy of the member with the heartbeat applied, and with an assignment computed from the
// metadata.
func (m *member) updatedBy(s *Step, who groupconsumer.Caller, q *wire.ShareGroupHeartbeatRequest) *member {
	next := *m
	next.Caller, next.assigned = who, nil
	next.UserGroups = "" // The groups are not stored, because every heartbeat brings them.
	if q.RackID != nil {
		next.rack = *q.RackID
	}
	if q.SubscribedTopicNames != nil {
		next.topics = slices.Compact(slices.Sorted(slices.Values(q.SubscribedTopicNames)))
	}
	for _, name := range next.topics {
		if id, n := s.Metadata.Topic(name); n > 0 && s.Metadata.MayDescribe(who, name) {
			next.assigned = append(next.assigned, topicSize{id, n})
		}
	}
	if !s.Current && slices.Equal(next.topics, m.topics) {
		next.assigned = m.assigned
	}
	return &next
}

// save writes a new or changed member, together with the subscribed topics that are new to its group.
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
			entries = append(entries, topicEntry{key.group, name, g.initialTopicSize(s, name, mayBeCopied)})
			more.States += topicWeight + int64(len(name))
			size += len(key.group) + len(name) + recordWeight
		}
	}
	switch {
	case size > s.Room:
		return refuse(kafka.ErrInvalidRequest, "the subscription is too large to be stored: name fewer topics")
	case s.exceedsMemory(more):
		return refuse(kafka.ErrGroupMaxSizeReached,
			"the groups of this broker have reached their memory limit: delete those that are unused")
	}
	for _, e := range entries {
		t.write(s, e)
	}
	// The creation of states for a mirror topic may have been waiting for a member to subscribe.
	t.topicAdded = t.topicAdded || !slices.Equal(m.topics, old.topics)
	t.renew(s, m)
	return nil
}

// recordWeight is the maximum size of a record in a batch, in bytes, not counting its group and topic names.
const recordWeight = 128

func (t *Table) renew(s *Step, m *member) {
	m.deadline = s.Now + s.Session
	if t.due == 0 || m.deadline < t.due {
		t.due = m.deadline
	}
}

// Loaded is called when the replay is complete. It restarts the session timeout of every member.
func (t *Table) Loaded(now kafka.Timestamp, session func(group string) kafka.Timestamp) {
	for _, g := range t.groups {
		s := &Step{Step: groupconsumer.Step{Now: now, Session: session(g.name)}}
		for _, m := range g.members {
			t.renew(s, m)
		}
	}
}

// Next returns the time at which Tick must be called next. The second result is false if nothing is scheduled.
func (t *Table) Next() (kafka.Timestamp, bool) { return t.due, t.due != 0 }

// tickIntervalMin is the minimum time between two scans of all members for expired sessions, in milliseconds.
const tickIntervalMin = 250

// Tick removes the members whose sessions have expired, and the states of purged topics.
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
	t.removeOrphaned(s)
	switch {
	case len(t.orphaned) > 0:
		t.due = s.Now + tickIntervalMin
	case next == math.MaxInt64:
		t.due = 0
	default:
		t.due = max(next, s.Now+tickIntervalMin)
	}
}
