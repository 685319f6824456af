package lag

import (
	"slices"

	"holdfast/internal/cluster/verdict"
)

// Queue is what has become of the records of a share group. Waiting, InFlight and Archiving add up to the lag; the others
// count since the group began. All of them are Unknown, or none is.
type Queue struct {
	Waiting     int64 `json:"waiting"`
	InFlight    int64 `json:"in_flight"`
	Archiving   int64 `json:"archiving"` // failed, and their dead letters are not written yet
	Accepted    int64 `json:"accepted"`
	DeadLetters int64 `json:"dead_letters"`
	GivenUp     int64 `json:"given_up"` // failed, without a dead letter topic
	Expired     int64 `json:"expired"`  // deleted before they were finished
}

func unknownQueue() *Queue {
	return &Queue{Unknown, Unknown, Unknown, Unknown, Unknown, Unknown, Unknown}
}

// IsKnown is false for nil, too.
func (q *Queue) IsKnown() bool { return q != nil && q.Waiting != Unknown }

func (q *Queue) add(other *Queue) {
	q.Waiting += other.Waiting
	q.InFlight += other.InFlight
	q.Archiving += other.Archiving
	q.Accepted += other.Accepted
	q.DeadLetters += other.DeadLetters
	q.GivenUp += other.GivenUp
	q.Expired += other.Expired
}

// IsShare reports whether it is a share group.
func (g Group) IsShare() bool { return g.Type == Share }

// sumQueues leaves out the partitions in which the group has not begun.
func (g *Group) sumQueues() {
	g.LeastQueue = Queue{}
	for _, p := range g.Offsets {
		if p.Queue.IsKnown() {
			g.LeastQueue.add(p.Queue)
		}
	}
	g.Queue = new(g.LeastQueue)
	if g.has(func(p Position) bool { return p.Queue != nil && !p.Queue.IsKnown() }) {
		g.Queue = unknownQueue()
	}
}

// Jam is the partitions that are stuck for one reason.
type Jam struct {
	verdict.Stuck
	Places []Place
}

// Jams gathers the partitions that are stuck, by cause. The leader's words are those about the first.
func (g *Group) Jams() (list []Jam) {
	for _, p := range g.Offsets {
		if p.Stuck == nil {
			continue
		}
		at := slices.IndexFunc(list, func(j Jam) bool { return j.Cause == p.Stuck.Cause })
		if at < 0 {
			at, list = len(list), append(list, Jam{Stuck: *p.Stuck})
		}
		list[at].Places = append(list[at].Places, p.Place)
	}
	return list
}

// ofQueue is ofPosition for a share group, in which no partition belongs to a member.
func (c *causes) ofQueue(g *Group, p Position) {
	if p.Stuck != nil {
		c.add(p, Cause{Reason: StuckQueue})
	}
	if p.Queue.IsKnown() && p.Queue.GivenUp > 0 {
		c.add(p, Cause{Reason: GivenUp, Records: p.Queue.GivenUp})
	}
	if p.Expired() > 0 {
		c.add(p, Cause{Reason: ExpiredUnread, Records: p.Expired()})
	}
	switch {
	case p.hasFailed():
		c.add(p, Cause{Reason: NoAnswer})
	case p.isUnstarted():
		c.add(p, Cause{Reason: NotBegun})
	case p.Lag <= 0:
	case len(g.Members) == 0:
		c.add(p, Cause{Reason: NoMembers, Records: p.Lag})
	case g.WaitsForTransactions() && p.IsHeld() && p.BehindMs >= Usual.Milliseconds() && p.StableLag < p.Lag:
		c.add(p, Cause{Reason: OpenTransaction, Records: p.Lag - p.StableLag, By: p.HeldBy})
	case p.Stuck == nil && p.BehindMs >= Usual.Milliseconds():
		c.add(p, Cause{Reason: OldJobs, Records: p.Lag})
	}
}

// WaitsForTransactions is false where it is known that the group reads uncommitted records. Consumers decide that themselves.
func (g *Group) WaitsForTransactions() bool { return g.Settings == nil || g.Settings.ReadsCommitted }
