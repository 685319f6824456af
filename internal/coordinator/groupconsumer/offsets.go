package groupconsumer

import (
	"iter"

	"holdfast/internal/coordinator/groupassignor"
	"holdfast/internal/protocol/kafka"
)

// Commit identifies the sender and the partitions of an offset commit, for CheckCommit.
type Commit struct {
	MemberID   string
	Instance   *string
	Epoch      int32
	Partitions iter.Seq[kafka.TopicIDPartition]
	Metadata   Metadata // needed only for a streams group
}

// CheckCommit returns ErrNone if the member may commit offsets for the partitions. For a partition that the member
// owns, every epoch from the one in which the member got the partition up to the current member epoch is accepted
// (KIP-1251). So a commit that races with a heartbeat succeeds, while a commit from before the partition moved away
// and back fails.
//
// A partition without an owner requires the current member epoch. A partition that another member owns is always
// rejected.
func (g *Group) CheckCommit(c Commit) kafka.ErrorCode {
	if owner := g.static[text(c.Instance)]; owner != nil && !owner.isClassic() && g.members[c.MemberID] == nil {
		// The commit may come from the instance's current owner, sent before it rejoined with a new member id. On
		// UNKNOWN_MEMBER_ID clients only abort, whereas FENCED_INSTANCE_ID is fatal.
		return kafka.ErrUnknownMemberID
	}
	m, no := g.identify(c.MemberID, text(c.Instance))
	if no != nil {
		return no.Code
	}
	if m.leftForRestart || c.Epoch > m.epoch {
		return m.stale()
	}
	for p := range c.Partitions {
		if g.streams != nil {
			p = g.streams.taskReading(p, c.Metadata)
		}
		since := m.epoch
		if held, ok := m.holds(p); ok {
			since = held.epoch
		} else if g.holders[p] != nil {
			return m.stale()
		}
		if c.Epoch < since && !g.Plants(mutantNoLowerBound) {
			return m.stale()
		}
	}
	return kafka.ErrNone
}

// taskReading returns the active task that reads a real partition. If there is none, it returns a task that nobody holds.
func (x *streams) taskReading(p partition, metadata Metadata) partition {
	index, isRead := x.readers[metadata.Name(p.TopicID)]
	if !isRead {
		return partition{}
	}
	return taskAs(groupassignor.Task{Subtopology: index, Partition: int32(p.Partition)}, role{})
}

func (m *member) holds(p partition) (grant, bool) {
	if held, ok := find(m.assigned, p); ok {
		return held, true
	}
	return find(m.revoking, p)
}

func (m *member) stale() kafka.ErrorCode {
	if m.isClassic() {
		return kafka.ErrIllegalGeneration
	}
	return kafka.ErrStaleMemberEpoch
}

// CheckFetch returns ErrNone if the member may fetch committed offsets. An older member epoch is accepted, because
// some clients treat an error as "no offset" and skip to the end of the partition. A request without a member id or
// an epoch is always accepted.
func (g *Group) CheckFetch(memberID *string, epoch int32) kafka.ErrorCode {
	if text(memberID) == "" || epoch < 0 {
		return kafka.ErrNone
	}
	m := g.members[*memberID]
	switch {
	case m == nil:
		return kafka.ErrUnknownMemberID
	case epoch > m.epoch, epoch < m.epoch && g.Plants(mutantStaleFetch):
		return m.stale()
	}
	return kafka.ErrNone
}

// Subscribes reports whether any member may be reading the topic. While the group's patterns have not been matched
// against the current metadata, it returns true for every topic.
func (g *Group) Subscribes(topic string) bool {
	return g.IsKnownToSubscribe(topic) || len(g.patterns) > 0 && (g.isTargetPending() || g.plan.outdated || g.plan.running)
}

// IsKnownToSubscribe reports whether a member subscribes to the topic by name or through its topology, or
// whether the last target assignment found a pattern that matches the topic.
func (g *Group) IsKnownToSubscribe(topic string) bool {
	_, matched := g.plan.matched[topic]
	return g.topics[topic] > 0 || matched || len(g.members) > 0 && g.streams.reads(topic)
}
