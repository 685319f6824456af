package groupconsumer

import (
	"bytes"
	"fmt"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/groupassignor"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// profile holds a member's identity, subscription and timeouts. It is stored as one ConsumerGroupMemberMetadata
// record.
type profile struct {
	Caller
	instance, rack   string
	topics           []string // sorted
	pattern          string
	assignor         string
	rebalanceTimeout int32 // in milliseconds
	// sessionTimeout and protocols are set only for a member that uses the classic protocol.
	sessionTimeout int32 // in milliseconds
	protocols      []wire.JoinGroupRequestProtocol
	// process and endpoint are set only for a member of a streams group, which is one thread of a process.
	process  string
	endpoint wire.Endpoint
}

func (p *profile) isStreams() bool { return p.process != "" }

func (p *profile) isClassic() bool { return len(p.protocols) > 0 }

// patternKey returns a key that is equal for members with the same pattern and the same explicitly named topics.
// The key is empty if the member has no pattern.
func (p *profile) patternKey() string {
	if p.pattern == "" || len(p.topics) == 0 {
		return p.pattern
	}
	return fmt.Sprintf("%q%q", p.pattern, p.topics)
}

// sameSubscription reports whether the profiles p and q give the assignor the same input, so that replacing one
// with the other needs no new target assignment.
func (p *profile) sameSubscription(q *profile) bool {
	sameAccess := p.pattern == "" && !p.isClassic() && !q.isClassic() ||
		p.Principal == q.Principal && p.UserGroups == q.UserGroups && p.Host == q.Host
	return sameAccess && p.instance == q.instance && p.rack == q.rack && p.pattern == q.pattern && p.assignor == q.assignor &&
		p.process == q.process && slices.Equal(p.topics, q.topics)
}

func (p *profile) equal(q *profile) bool {
	return p.sameSubscription(q) && p.Caller == q.Caller && p.rebalanceTimeout == q.rebalanceTimeout &&
		p.sessionTimeout == q.sessionTimeout && p.endpoint == q.endpoint &&
		slices.EqualFunc(p.protocols, q.protocols, func(a, b wire.JoinGroupRequestProtocol) bool {
			return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
		})
}

// currentAssignment holds a member's epoch and partitions. It is stored as one ConsumerGroupCurrentMemberAssignment
// record.
type currentAssignment struct {
	epoch int32
	// previous is the member's previous epoch, which heartbeats may still carry if a reply was lost. It is 0 if
	// there is none.
	previous       int32
	leftForRestart bool // true for a static member that has left with epoch -2
	assigned       []grant
	revoking       []grant // revoking lists the partitions that the member was asked to revoke and has not yet reported as revoked.
	// ownedRevoking is true if the member has reported owning all partitions in `revoking`. A report that omits them is
	// then a release, also for a coordinator that has not seen the earlier report.
	ownedRevoking bool
}

func (h *currentAssignment) equal(o *currentAssignment) bool {
	return h.epoch == o.epoch && h.previous == o.previous && h.leftForRestart == o.leftForRestart && h.ownedRevoking == o.ownedRevoking &&
		slices.Equal(h.assigned, o.assigned) && slices.Equal(h.revoking, o.revoking)
}

func (h *currentAssignment) held() []grant {
	return sortedGrants(slices.Concat(h.assigned, h.revoking))
}

// member holds the stored and the in-memory state of one group member.
type member struct {
	id string
	profile
	currentAssignment
	seq effect.Seq // sequence number of the member's newest record

	// The remaining fields are kept only in memory, and are not written to the log.
	target            []partition
	subscribedVersion uint64 // subscribedVersion is the group's targetState.version at the last change of the member's subscription.
	offTarget         bool   // true if the member does not own exactly its target assignment
	// surplusSince is the time since which the member has owned a partition outside its target assignment, or 0 if
	// the member owns no such partition.
	surplusSince kafka.Timestamp
	// confirmed is true once the member has reported owning exactly its assigned partitions. Until then, every
	// reply repeats the assignment, because a reply may be lost.
	confirmed bool
	reported  uint64 // hash of the owned partitions that the member last reported; 0 if unknown
	revocation
	// claimed lists the held tasks that a streams member has last reported as its own.
	claimed     []partition
	taskOffsets []groupassignor.TaskOffset // the state on the disk of a streams member's process

	joinedAt    kafka.Timestamp // wall-clock time of the join; 0 for a member that was loaded or converted
	connections [2]string       // see Group.Connections
	isExpelled  bool            // true if EndSessions has ended the session
	sessionEnds kafka.Timestamp
	// revokeBy is the deadline by which the member must revoke partitions or, for a classic member, rejoin. It is 0
	// if there is no deadline.
	revokeBy  kafka.Timestamp
	heapIndex int // the member's index in Group.deadlines
}

func (m *member) due() kafka.Timestamp {
	if m.revokeBy != 0 {
		return min(m.revokeBy, m.sessionEnds)
	}
	return m.sessionEnds
}

// These are upper bounds, in bytes, on the memory of one member, name or partition, not counting strings.
// memberWeight allows for a member that is alone in its group.
const (
	memberWeight = 2560
	nameWeight   = 112 // per topic or protocol name, including the group's counter for the name
	heldWeight   = 128
	targetWeight = 48
)

func (p *profile) weight() int64 {
	n := len(p.ClientID) + len(p.Host) + len(p.Principal) + len(p.UserGroups) + len(p.instance) + len(p.rack) + len(p.pattern)
	n += len(p.process) + len(p.endpoint.Host)
	for _, topic := range p.topics {
		n += nameWeight + len(topic)
	}
	for _, protocol := range p.protocols {
		n += nameWeight + len(protocol.Name) + len(protocol.Metadata)
	}
	return int64(n)
}

// weight estimates the member's memory in bytes. Partitions of the target assignment count as already owned, so
// that the memory limit never prevents the member from getting them.
func (m *member) weight() int64 {
	held := max(len(m.target), len(m.assigned)+len(m.revoking))
	return int64(memberWeight+len(m.id)+heldWeight*held+targetWeight*(len(m.target)+len(m.taskOffsets))) + m.profile.weight()
}

// deadlines is a heap of a group's members, ordered by the earlier of each member's session and revocation
// deadlines.
type deadlines []*member

// Len implements heap.Interface.
func (d deadlines) Len() int { return len(d) }

// Less implements heap.Interface.
func (d deadlines) Less(i, j int) bool { return d[i].due() < d[j].due() }

// Swap implements heap.Interface.
func (d deadlines) Swap(i, j int) {
	d[i], d[j] = d[j], d[i]
	d[i].heapIndex, d[j].heapIndex = i, j
}

// Push implements heap.Interface.
func (d *deadlines) Push(x any) {
	m := x.(*member)
	m.heapIndex = len(*d)
	*d = append(*d, m)
}

// Pop implements heap.Interface.
func (d *deadlines) Pop() any {
	last := len(*d) - 1
	m := (*d)[last]
	(*d)[last] = nil
	*d = (*d)[:last]
	return m
}
