package lag

import (
	"cmp"
	"slices"
	"time"
)

// Reason is why a group lags, or seems to. A lower one is told first.
type Reason uint8

// The reasons, and the fields of a Cause that each sets besides Places.
const (
	StuckQueue      Reason = iota // of a share group: see Jams
	NoMembers                     // Records: nobody reads them
	OpenTransaction               // Records behind it, By if somebody names it: readers of committed records wait
	PendingOffsets                // By: members that begin with the partitions wait
	HeldUpMove                    // Member: it has yet to give the partitions up
	Rebalancing                   // members wait for their assignments
	Unassigned                    // Records: the group has members, and none has the partitions
	SlowMember                    // Member, Records, BehindMs: it commits slowly, or not at all
	ExpiredUnread                 // Records: deleted before the group read them
	MayHaveExpired                // Records: the most that were deleted before a share group finished them
	GivenUp                       // Records of a share group: they have failed, and got no dead letter
	OldJobs                       // Records, BehindMs: a share group has members, and they do not keep up
	NotBegun                      // the partitions hold records, and a share group has no state in them
	BeyondEnd                     // the group has committed offsets that the partitions have not reached
	NoCommit                      // the partitions hold records, and where the group begins is up to its members
	NoAnswer                      // the lag of the partitions is unknown
)

// Cause is one reason, and what it concerns.
type Cause struct {
	Reason   Reason
	Places   []Place
	Records  int64
	BehindMs int64 // of the oldest of those records; or Unknown
	Member   *Member
	By       *Holder
}

// Usual is the age up to which a lag or a transaction is nothing to tell of: most clients commit every 5 s.
const Usual = 10 * time.Second

// Causes says why a group lags. It has none if it keeps up.
func (g *Group) Causes() []Cause {
	c := causes{at: map[causeKey]int{}, members: map[string]*Member{}}
	for i := range g.Members {
		c.members[g.Members[i].Member] = &g.Members[i]
	}
	for _, p := range g.Offsets {
		if g.IsShare() {
			c.ofQueue(g, p)
		} else {
			c.ofPosition(g, p)
		}
	}
	if by, places := g.OldestPending(); by != nil && by.AgeMs >= Usual.Milliseconds() {
		c.list = append(c.list, Cause{Reason: PendingOffsets, Places: places, By: by})
	}
	for i := range g.Members {
		if m := &g.Members[i]; m.Reconciling != nil && len(m.Releasing) > 0 {
			c.list = append(c.list, Cause{Reason: HeldUpMove, Places: m.Releasing.Places(), Member: m})
		}
	}
	slices.SortStableFunc(c.list, func(x, y Cause) int {
		return cmp.Or(cmp.Compare(x.Reason, y.Reason), cmp.Compare(y.Records, x.Records))
	})
	return c.list
}

// causes gathers the partitions of each cause.
type causes struct {
	list    []Cause
	at      map[causeKey]int
	members map[string]*Member
}

type causeKey struct {
	reason   Reason
	member   *Member
	producer int64
}

func (c *causes) ofPosition(g *Group, p Position) {
	if p.Expired() > 0 {
		c.add(p, Cause{Reason: ExpiredUnread, Records: p.Expired()})
	}
	left := p.Lag - p.Expired()
	switch {
	case p.hasFailed():
		c.add(p, Cause{Reason: NoAnswer})
	case p.End >= 0 && p.Committed > p.End:
		c.add(p, Cause{Reason: BeyondEnd})
	case p.isUnstarted():
		c.add(p, Cause{Reason: NoCommit})
	}
	if left <= 0 {
		return
	}
	readable := left
	if p.IsHeld() {
		readable = max(0, p.Stable-max(p.Committed, p.Start))
	}
	isOld := p.HeldBy != nil && p.HeldBy.AgeMs >= Usual.Milliseconds()
	// A group that has come past the last stable offset reads uncommitted records, and waits for no transaction.
	waits := p.IsHeld() && p.Committed <= p.Stable && (readable == 0 || isOld)
	if waits {
		c.add(p, Cause{Reason: OpenTransaction, Records: left - readable, By: p.HeldBy})
		left = readable
	}
	switch member := c.members[p.Member]; {
	case len(g.Members) == 0:
		c.add(p, Cause{Reason: NoMembers, Records: p.Lag - p.Expired()})
	case left == 0:
	case member == nil && g.State != "Stable":
		c.add(p, Cause{Reason: Rebalancing, Records: left})
	case member == nil:
		c.add(p, Cause{Reason: Unassigned, Records: left})
	case p.BehindMs >= Usual.Milliseconds():
		c.add(p, Cause{Reason: SlowMember, Records: left, Member: member})
	}
}

func (c *causes) add(p Position, part Cause) {
	key := causeKey{reason: part.Reason, member: part.Member, producer: -1}
	if part.By != nil {
		key.producer = part.By.Producer
	}
	at, known := c.at[key]
	if !known {
		at, c.at[key] = len(c.list), len(c.list)
		c.list = append(c.list, Cause{Reason: part.Reason, Member: part.Member, By: part.By, BehindMs: Unknown})
	}
	sum := &c.list[at]
	sum.Places = append(sum.Places, p.Place)
	sum.Records += part.Records
	sum.BehindMs = max(sum.BehindMs, p.BehindMs)
}
