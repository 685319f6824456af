package consumer

import (
	"bytes"
	"fmt"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// profile is what a member has said about itself. It is one record.
type profile struct {
	Caller
	instance, rack   string
	topics           []string // sorted
	pattern          string
	assignor         string
	rebalanceTimeout int32 // ms
	// A member that speaks the classic protocol has these two.
	sessionTimeout int32 // ms
	protocols      []wire.JoinGroupRequestProtocol
}

func (p *profile) isClassic() bool { return len(p.protocols) > 0 }

// patternKey is the same for members with the same pattern and the same topics beside it, and empty without a pattern.
func (p *profile) patternKey() string {
	if p.pattern == "" || len(p.topics) == 0 {
		return p.pattern
	}
	return fmt.Sprintf("%q%q", p.pattern, p.topics)
}

// asksLike reports whether an assignor sees no difference between two profiles.
func (p *profile) asksLike(q *profile) bool {
	rights := p.pattern == "" && !p.isClassic() && !q.isClassic() || p.Principal == q.Principal && p.Host == q.Host
	return rights && p.instance == q.instance && p.rack == q.rack && p.pattern == q.pattern && p.assignor == q.assignor &&
		slices.Equal(p.topics, q.topics)
}

func (p *profile) equal(q *profile) bool {
	return p.asksLike(q) && p.Caller == q.Caller && p.rebalanceTimeout == q.rebalanceTimeout && p.sessionTimeout == q.sessionTimeout &&
		slices.EqualFunc(p.protocols, q.protocols, func(a, b wire.JoinGroupRequestProtocol) bool {
			return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
		})
}

// holding is what a member has been given. It is one record.
type holding struct {
	epoch    int32
	previous int32 // the epoch that it may still come with, if a reply was lost; 0: none
	away     bool  // a static member that has left for a restart
	assigned []grant
	revoking []grant // it was told to give them up, and has not said that it has
}

func (h *holding) equal(o *holding) bool {
	return h.epoch == o.epoch && h.previous == o.previous && h.away == o.away &&
		slices.Equal(h.assigned, o.assigned) && slices.Equal(h.revoking, o.revoking)
}

func (h *holding) held() []grant { return sortedGrants(slices.Concat(h.assigned, h.revoking)) }

// member is one member of a group.
type member struct {
	id string
	profile
	holding
	seq effect.Seq // of its newest record

	// The rest is not in the log.
	target  []partition
	askedAt uint64 // the group's version when its subscription last changed
	behind  bool   // it does not hold exactly its target
	// holdsUpSince is since when it has held a partition that is not in its target; 0: it does not.
	holdsUpSince kafka.Timestamp
	// confirmed: it has reported exactly what it is assigned. Until then every reply repeats that, since one may be lost.
	confirmed bool
	reported  uint64 // the fingerprint of its last report; 0: unknown
	release

	sessionEnds kafka.Timestamp
	revokeBy    kafka.Timestamp // 0: it has nothing to do
	place       int             // in deadlines
}

func (m *member) due() kafka.Timestamp {
	if m.revokeBy != 0 {
		return min(m.revokeBy, m.sessionEnds)
	}
	return m.sessionEnds
}

// What one of a kind takes in memory besides its strings, at most. A member may have a group to itself.
const (
	memberWeight = 2560
	nameWeight   = 112 // of a topic or a protocol, with its count in the group
	heldWeight   = 128
	targetWeight = 48
)

func (p *profile) weight() int64 {
	n := len(p.ClientID) + len(p.Host) + len(p.Principal) + len(p.instance) + len(p.rack) + len(p.pattern)
	for _, topic := range p.topics {
		n += nameWeight + len(topic)
	}
	for _, protocol := range p.protocols {
		n += nameWeight + len(protocol.Name) + len(protocol.Metadata)
	}
	return int64(n)
}

// weight counts a partition of the target as held already, so that the member can always be given it.
func (m *member) weight() int64 {
	held := max(len(m.target), len(m.assigned)+len(m.revoking))
	return int64(memberWeight+len(m.id)+heldWeight*held+targetWeight*len(m.target)) + m.profile.weight()
}

// deadlines is the members of a group as a heap, with the one first whose time ends first.
type deadlines []*member

// Len implements heap.Interface.
func (d deadlines) Len() int { return len(d) }

// Less implements heap.Interface.
func (d deadlines) Less(i, j int) bool { return d[i].due() < d[j].due() }

// Swap implements heap.Interface.
func (d deadlines) Swap(i, j int) {
	d[i], d[j] = d[j], d[i]
	d[i].place, d[j].place = i, j
}

// Push implements heap.Interface.
func (d *deadlines) Push(x any) {
	m := x.(*member)
	m.place = len(*d)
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
