package consumer

import (
	"iter"

	"holdfast/internal/protocol/kafka"
)

// Commit is who commits offsets, and for which partitions.
type Commit struct {
	MemberID   string
	Instance   *string
	Epoch      int32
	Partitions iter.Seq[kafka.TopicIDPartition]
}

// CheckCommit decides whether a member may commit. For a partition that it holds, every epoch counts from that in which it
// got the partition to its own (KIP-1251): a commit that crosses a heartbeat is good, and one from before the partition left
// and came back is not. For a partition that nobody holds, only its own epoch counts; for one that another member holds, none.
func (g *Group) CheckCommit(c Commit) kafka.ErrorCode {
	if owner := g.static[text(c.Instance)]; owner != nil && !owner.isClassic() && g.members[c.MemberID] == nil {
		// It may be the owner's own, from before it joined again. Clients abort at this code, and give up at FENCED_INSTANCE_ID.
		return kafka.ErrUnknownMemberID
	}
	m, no := g.identify(c.MemberID, text(c.Instance))
	if no != nil {
		return no.Code
	}
	if m.away || c.Epoch > m.epoch {
		return m.stale()
	}
	for p := range c.Partitions {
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

// CheckFetch decides whether a member is told the committed offsets. An older epoch is as good as its own: some clients
// take a refusal for "no offset", and skip to the end of the partition. Who names no member or no epoch is always told.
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

// Subscribes reports whether members may be reading the topic. Where patterns have not been matched yet, they may.
func (g *Group) Subscribes(topic string) bool {
	return g.IsKnownToSubscribe(topic) || len(g.patterns) > 0 && (g.isPending() || g.plan.outdated || g.plan.running)
}

// IsKnownToSubscribe reports whether a member names the topic, or a pattern was found to match it.
func (g *Group) IsKnownToSubscribe(topic string) bool {
	_, matched := g.plan.matched[topic]
	return g.topics[topic] > 0 || matched
}
