package lag

import (
	"cmp"
	"slices"
	"time"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/serving/drop"
)

// Reason is why a group lags, or appears to. Reasons with lower values are shown first.
type Reason uint8

// The reasons for lag. Each comment names the fields of Cause that the reason sets in addition to Places.
const (
	// StuckSharePartition means that share-partitions cannot make progress. Group.Blockages has the details.
	StuckSharePartition Reason = iota
	// ConsumerRefused means that the brokers refuse a consumer's requests, or that a member may not read. It sets Events.
	ConsumerRefused
	NotReady // NotReady means that a topic of a streams group is missing or does not fit.
	// DuplicateInstance means that two processes have used one group.instance.id. It sets Events.
	DuplicateInstance
	PollTimeout     // PollTimeout means that members keep going for a stated poll timeout. It sets Events.
	RepeatedRejoins // RepeatedRejoins means that the same members keep requesting rebalances. It sets Events.
	RebalanceHeldUp // RebalanceHeldUp means that a classic rebalance waits for the members in Group.History.Wait.
	RefusedJoin     // RefusedJoin means that the coordinator has recently refused clients. It sets Events.
	// DifferentSubscriptions means that the partitions are not assigned to any of the members that subscribe to them.
	DifferentSubscriptions
	NoMembers // NoMembers means that the group has a lag, but no members and no moving offsets. It sets Records.
	// OpenTransaction means that read_committed consumers wait for an open transaction. It sets Records to the
	// blocked records, and By if the transaction is known.
	OpenTransaction
	// PendingOffsets means that members that take over the partitions wait for a transactional offset commit. It
	// sets By.
	PendingOffsets
	PendingRevocation // PendingRevocation means that a member has not revoked the partitions yet. It sets Member.
	Rebalancing       // Rebalancing means that the members are waiting for their assignments. It sets Records.
	// Unassigned means that the group has members, but no partition of the topics is assigned to them. It sets
	// Records.
	Unassigned
	// Undiscovered means that members read other partitions of the same topics, but not these, which were typically
	// added after the last rebalance. It sets Records.
	Undiscovered
	// HotPartition means that the owner is behind in a partition that gets most records. It sets the same fields as ConsumerBehind.
	HotPartition
	// ConsumerBehind means that a consumer was behind at its last commit. It sets Records, BehindMs, and Member if it is one.
	ConsumerBehind
	// NoProgress means that records wait at unchanged committed offsets. It sets the same fields.
	NoProgress
	ExpiredUnread // ExpiredUnread means that records were deleted before the group read them. It sets Records.
	// MayHaveExpired means that records may have been deleted before a share group finished them. It sets Records
	// to an upper bound.
	MayHaveExpired
	// DroppedRecords means that records failed in a share group and got no dead letter. It sets Records.
	DroppedRecords
	// SlowShareGroup means that the members of a share group do not keep up. It sets Records and BehindMs.
	SlowShareGroup
	// NoShareState means that the partitions hold records, but the share group has no state for them yet.
	NoShareState
	// BeyondEnd means that the group's committed offsets are greater than the end offsets of the partitions.
	BeyondEnd
	// NoCommit means that the partitions hold records but have no committed offset, so the members'
	// auto.offset.reset decides where the group starts.
	NoCommit
	NoAnswer // NoAnswer means that the lag of the partitions is unknown because a request failed.
)

// Cause is one reason for a group's lag, with the partitions and records that it affects.
type Cause struct {
	Reason   Reason
	Places   []TopicPartition
	Records  int64
	BehindMs int64 // BehindMs is the age of the oldest affected record, or Unknown.
	Member   *Member
	By       *BlockingTxn
	Events   []clienthistory.Event // Events are the evidence, newest first.

	denials []clienthistory.Restriction // denials has the permissions that members lack. Only ConsumerRefused sets it.
	// refusals has the requests that any broker keeps refusing. Only ConsumerRefused sets it.
	refusals []drop.Refusal
}

// NormalDelay is the age up to which a lag or an open transaction is not worth reporting. Most clients commit every
// 5 s.
const NormalDelay = 10 * time.Second

const stateNotReady = "NotReady"

// Causes returns the reasons why the group lags, in display order. The list is empty if the group keeps up.
func (g *Group) Causes() []Cause {
	c := causeCollector{at: map[causeKey]int{}, members: map[string]*Member{}, isRead: map[string]bool{}}
	c.list = g.memberCauses()
	c.isHeldUp = slices.ContainsFunc(c.list, func(x Cause) bool { return x.Reason == RebalanceHeldUp })
	c.noteRefusals()
	if g.State == stateNotReady {
		c.list = append(c.list, Cause{Reason: NotReady})
	}
	for i := range g.Members {
		c.members[g.Members[i].Member] = &g.Members[i]
	}
	for _, p := range g.Offsets {
		if c.members[p.Member] != nil {
			c.isRead[p.Topic] = true
		}
	}
	for _, p := range g.Offsets {
		if g.IsShare() {
			c.addShareCauses(g, p)
		} else {
			c.addConsumerCauses(g, p)
		}
	}
	if by, partitions := g.OldestPending(); by != nil && by.AgeMs >= NormalDelay.Milliseconds() {
		c.list = append(c.list, Cause{Reason: PendingOffsets, Places: partitions, By: by})
	}
	for i := range g.Members {
		if m := &g.Members[i]; m.Reconciling != nil && len(m.Releasing) > 0 && g.State != stateNotReady {
			c.list = append(c.list, Cause{Reason: PendingRevocation, Places: m.Releasing.Partitions(), Member: m})
		}
	}
	slices.SortStableFunc(c.list, func(x, y Cause) int {
		return cmp.Or(cmp.Compare(x.Reason, y.Reason), cmp.Compare(y.Records, x.Records))
	})
	return c.list
}

// causeCollector merges the findings of single partitions into one Cause per reason, member and transaction.
type causeCollector struct {
	list    []Cause
	at      map[causeKey]int
	members map[string]*Member
	isRead  map[string]bool // isRead holds the topics of which a member has a partition.
	// isHeldUp is true if a rebalance that waits for some members accounts for the lag of all.
	isHeldUp bool
	// isRefused is true if the coordinator refuses the group's consumers. `denied` has the topics that members may not read.
	isRefused bool
	denied    map[string]bool
}

type causeKey struct {
	reason   Reason
	member   *Member
	producer int64
}

// noteRefusals finds out which lag the cause ConsumerRefused accounts for.
func (c *causeCollector) noteRefusals() {
	c.denied = map[string]bool{}
	if len(c.list) == 0 || c.list[0].Reason != ConsumerRefused {
		return
	}
	c.isRefused = len(c.list[0].Events) > 0
	for _, r := range c.list[0].denials {
		c.isRefused = c.isRefused || r.IsGroupDenied
		for _, topic := range r.DeniedTopics {
			c.denied[topic] = true
		}
	}
}

func (c *causeCollector) addConsumerCauses(g *Group, p PartitionLag) {
	if p.Expired() > 0 {
		c.add(p, Cause{Reason: ExpiredUnread, Records: p.Expired()})
	}
	left, isStopped := p.Lag-p.Expired(), c.isRefused || c.denied[p.Topic] || g.cannotFetch(p) || g.State == stateNotReady
	if p.hasNoSubscriber && g.Type == Classic {
		c.add(p, Cause{Reason: DifferentSubscriptions})
		return
	}
	switch {
	case p.isHidden:
	case p.hasFailed():
		c.add(p, Cause{Reason: NoAnswer})
	case p.End >= 0 && p.Committed > p.End:
		c.add(p, Cause{Reason: BeyondEnd})
	case p.isUnstarted() && !isStopped:
		c.add(p, Cause{Reason: NoCommit})
	}
	if left <= 0 {
		return
	}
	readable := left
	if p.IsHeld() {
		readable = max(0, p.Stable-max(p.Committed, p.Start))
	}
	isOld := p.HeldBy != nil && p.HeldBy.AgeMs >= NormalDelay.Milliseconds()
	// A group that has committed beyond the last stable offset must be read_uncommitted, so it waits for no
	// transaction.
	waits := p.IsHeld() && p.Committed <= p.Stable && (readable == 0 || isOld)
	if waits {
		c.add(p, Cause{Reason: OpenTransaction, Records: left - readable, By: p.HeldBy})
		left = readable
	}
	switch member := c.members[p.Member]; {
	case isStopped, c.isHeldUp && (member != nil || g.State != "Stable"):
	case member == nil && (len(g.Members) == 0 || g.State == "Stable") && g.hasOutsideReader(p):
		if left > 0 && p.wasBehindAtCommit() {
			c.add(p, Cause{Reason: ConsumerBehind, Records: left})
		}
	case len(g.Members) == 0:
		c.add(p, Cause{Reason: NoMembers, Records: p.Lag - p.Expired()})
	case left == 0:
	case member == nil && g.State != "Stable":
		c.add(p, Cause{Reason: Rebalancing, Records: left})
	case member == nil && c.isRead[p.Topic]:
		c.add(p, Cause{Reason: Undiscovered, Records: left})
	case member == nil:
		c.add(p, Cause{Reason: Unassigned, Records: left})
	default:
		if reason, ok := g.ownerReason(p); ok {
			c.add(p, Cause{Reason: reason, Records: left, Member: member})
		}
	}
}

func (c *causeCollector) add(p PartitionLag, part Cause) {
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
	sum.Places = append(sum.Places, p.TopicPartition)
	sum.Records += part.Records
	sum.BehindMs = max(sum.BehindMs, p.BehindMs)
}
