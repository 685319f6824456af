package lag

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/platform/units"
)

// ShareStats holds the record counts of a share group or of one share-partition. Waiting, InFlight and Archiving
// add up to the lag. Accepted, DeadLetters, GivenUp and Expired are totals since the group began. Either all counts
// are Unknown, or none.
type ShareStats struct {
	Waiting     int64 `json:"waiting"`
	InFlight    int64 `json:"in_flight"`
	Archiving   int64 `json:"archiving"` // Archiving counts the failed records whose dead letters are not written yet.
	Accepted    int64 `json:"accepted"`
	DeadLetters int64 `json:"dead_letters"`
	// GivenUp counts the failed records that were dropped because there was no dead letter topic.
	GivenUp int64 `json:"given_up"`
	Expired int64 `json:"expired"` // Expired counts the records that were deleted before the group had finished them.
	Attempts
	Bounds
}

// Bounds says which counts are only upper bounds, because they may include offsets without a deliverable record,
// such as transaction markers. No count is ever too low.
type Bounds struct {
	// WaitingAtMost is true if Waiting, and therefore the lag, is an upper bound.
	WaitingAtMost bool `json:"waiting_at_most,omitempty"`
	ExpiredAtMost bool `json:"expired_at_most,omitempty"`
}

// Attempts holds the retry statistics of a share group.
type Attempts struct {
	Paused int64 `json:"paused"` // Paused is how many of the waiting records are in a retry backoff.
	// ExpiredLocks counts the deliveries that were not acknowledged before the lock expired.
	ExpiredLocks int64 `json:"expired_locks"`
	Redeliveries int64 `json:"redeliveries"` // Redeliveries counts the deliveries that followed a failed one.
}

// LocksFix returns advice for an operator whose share group has expiring acquisition locks.
func (g Group) LocksFix() string {
	renewal := "or have the workers renew their locks, "
	if g.Settings != nil && g.Settings.ForbidsRenewal {
		renewal = ""
	}
	return "If that number still rises, raise the group's share.record.lock.duration.ms (up to an hour, without a restart), " +
		renewal + "or ask for fewer records at a time"
}

// AtLimit returns the partitions in which new records wait because the unfinished records have reached the group's
// share.partition.max.record.locks.
func (g Group) AtLimit() (list []TopicPartition) {
	if g.Settings == nil || g.Settings.LocksMax == 0 {
		return nil
	}
	for _, p := range g.Offsets {
		if q := p.Queue; q.IsKnown() {
			if q.InFlight+q.Archiving+q.Paused >= g.Settings.LocksMax && q.Waiting > q.Paused {
				list = append(list, p.TopicPartition)
			}
		}
	}
	return list
}

// LimitAdvice tells an operator what to do about partitions that have reached their limit of unfinished records.
const LimitAdvice = "New jobs go on as the unfinished ones end. If those are paused, fix what makes them fail; or raise the group's " +
	"share.partition.max.record.locks"

// LocksExpire reports whether acquisition locks expire regularly, which means at least once per hundred finished
// records.
func (q *ShareStats) LocksExpire() bool {
	return q != nil && q.ExpiredLocks > 0 && q.ExpiredLocks >= (q.Accepted+q.DeadLetters+q.GivenUp)/100
}

func unknownShareStats() *ShareStats {
	return &ShareStats{Unknown, Unknown, Unknown, Unknown, Unknown, Unknown, Unknown, Attempts{Unknown, Unknown, Unknown}, Bounds{}}
}

// IsKnown reports whether the counts are known. It returns false for a nil receiver.
func (q *ShareStats) IsKnown() bool { return q != nil && q.Waiting != Unknown }

// Add adds the counts of `other`, which must be known, to q.
func (q *ShareStats) Add(other *ShareStats) {
	q.Waiting += other.Waiting
	q.InFlight += other.InFlight
	q.Archiving += other.Archiving
	q.Accepted += other.Accepted
	q.DeadLetters += other.DeadLetters
	q.GivenUp += other.GivenUp
	q.Expired += other.Expired
	q.WaitingAtMost = q.WaitingAtMost || other.WaitingAtMost
	q.ExpiredAtMost = q.ExpiredAtMost || other.ExpiredAtMost
	q.Paused += other.Paused
	q.ExpiredLocks += other.ExpiredLocks
	q.Redeliveries += other.Redeliveries
}

// IsLagAtMost reports whether the lag of a share group is only an upper bound.
func (g Group) IsLagAtMost() bool { return g.LeastQueue.WaitingAtMost }

// IsShare reports whether the group is a share group.
func (g Group) IsShare() bool { return g.Type == Share }

// isUncounted reports whether the partition may hold records that the share group's counts omit. That is the case
// if its counts are unknown, or if it has no share state and is not known to be empty.
func (p PartitionLag) isUncounted() bool {
	if p.Queue == nil {
		return p.End == Unknown || !p.IsIdle()
	}
	return !p.Queue.IsKnown()
}

// sumShareStats adds up the counts of a share group's partitions. A total is Unknown if any partition is missing
// from it.
func (g *Group) sumShareStats() {
	g.LeastQueue = ShareStats{}
	for _, p := range g.Offsets {
		if p.Queue.IsKnown() {
			g.LeastQueue.Add(p.Queue)
		}
	}
	g.Queue = new(g.LeastQueue)
	if g.has(PartitionLag.isUncounted) {
		g.Queue, g.Unread = unknownShareStats(), cmp.Or(g.Unread, Unknown)
	}
	if g.has(func(p PartitionLag) bool { return p.Queue == nil && p.isUncounted() }) {
		g.Lag, g.StableLag, g.BehindMs = Unknown, Unknown, Unknown
	}
}

// Uninitialized returns the partitions that may hold records, but for which the share group has no state yet.
func (g *Group) Uninitialized() (list []TopicPartition) {
	for _, p := range g.Offsets {
		if p.Queue == nil && p.isUncounted() {
			list = append(list, p.TopicPartition)
		}
	}
	return list
}

// ByTopic iterates over the topics of a share group. For each topic it yields a Group with only that topic's
// partitions and totals.
func (g *Group) ByTopic(yield func(topic string, part Group) bool) {
	for rest := g.Offsets; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(p PartitionLag) bool { return p.Topic != rest[0].Topic })
		if n < 0 {
			n = len(rest)
		}
		part := Group{Group: g.Group, Type: Share, Offsets: rest[:n]}
		part.sumShareStats()
		if !yield(rest[0].Topic, part) {
			return
		}
		rest = rest[n:]
	}
}

// StuckPartitions lists the share-partitions that cannot make progress for the same reason.
type StuckPartitions struct {
	healthcheck.Stuck
	Places []TopicPartition
}

// Blockages returns the share-partitions that cannot make progress, grouped by cause. Each entry has the leader's
// message about its first partition.
func (g *Group) Blockages() (list []StuckPartitions) {
	for _, p := range g.Offsets {
		if p.Stuck == nil {
			continue
		}
		at := slices.IndexFunc(list, func(j StuckPartitions) bool { return j.Cause == p.Stuck.Cause })
		if at < 0 {
			at, list = len(list), append(list, StuckPartitions{Stuck: *p.Stuck})
		}
		list[at].Places = append(list[at].Places, p.TopicPartition)
	}
	return list
}

// addShareCauses collects the reasons for lag in one partition of a share group. Unlike in a consumer group, no
// single member owns the partition.
func (c *causeCollector) addShareCauses(g *Group, p PartitionLag) {
	if p.Stuck != nil {
		c.add(p, Cause{Reason: StuckSharePartition})
	}
	if p.Queue.IsKnown() && p.Queue.GivenUp > 0 {
		c.add(p, Cause{Reason: DroppedRecords, Records: p.Queue.GivenUp})
	}
	if p.Expired() > 0 {
		reason := ExpiredUnread
		if p.Queue != nil && p.Queue.ExpiredAtMost {
			reason = MayHaveExpired
		}
		c.add(p, Cause{Reason: reason, Records: p.Expired()})
	}
	switch {
	case p.hasFailed():
		c.add(p, Cause{Reason: NoAnswer})
	case p.Queue == nil && p.isUncounted():
		c.add(p, Cause{Reason: NoShareState})
	case p.Lag <= 0, c.isRefused, c.denied[p.Topic]:
	case len(g.Members) == 0:
		c.add(p, Cause{Reason: NoMembers, Records: p.Lag})
	case g.WaitsForTransactions() && p.IsHeld() && p.BehindMs >= NormalDelay.Milliseconds() && p.StableLag < p.Lag:
		c.add(p, Cause{Reason: OpenTransaction, Records: p.Lag - p.StableLag, By: p.HeldBy})
	case p.Stuck == nil && p.BehindMs >= NormalDelay.Milliseconds():
		c.add(p, Cause{Reason: SlowShareGroup, Records: p.Lag})
	}
}

// WaitsForTransactions reports whether open transactions may block the group. It is false only for a share group
// that is known to be read_uncommitted. In a consumer group, each consumer chooses its own isolation level.
func (g *Group) WaitsForTransactions() bool { return g.Settings == nil || g.Settings.ReadsCommitted }

// DeadLetterCounts says what has become of a share group's dead letters. A number that is not known is Unknown.
type DeadLetterCounts struct {
	// Unsent and Resent count the dead letters that are still in the dead letter topic.
	Unsent int64 `json:"not_resent"`
	Resent int64 `json:"resent"`
	// Expired counts the dead letters that retention or a trim has deleted, and ExpiredUnsent counts those of them that
	// had not been resent.
	Expired       int64 `json:"expired"`
	ExpiredUnsent int64 `json:"expired_not_resent"`
	// Elsewhere counts the group's dead letters that this topic never had, because they went to another or an earlier
	// dead letter topic.
	Elsewhere int64 `json:"elsewhere"`
	// Unknown says why none of the numbers is known.
	Unknown string `json:"unknown,omitempty"`
}

// UnknownDeadLetters returns the counts of a dead letter topic that could not be read, with the reason.
func UnknownDeadLetters(why string) DeadLetterCounts {
	return DeadLetterCounts{Unsent: Unknown, Resent: Unknown, Expired: Unknown, ExpiredUnsent: Unknown, Elsewhere: Unknown, Unknown: why}
}

// UnsentText describes how many dead letters can still be resent.
func (c DeadLetterCounts) UnsentText() string {
	if c.Unknown != "" {
		return "unknown (" + c.Unknown + ")"
	}
	return fmt.Sprint(c.Unsent)
}

// SurplusText explains why the dead letter topic has more of the group's dead letters than `total`, the group's own
// count. It returns "" if the topic has no more than that, or if one of the numbers is unknown.
func (c DeadLetterCounts) SurplusText(total int64) string {
	if c.Unknown != "" || total == Unknown || c.Unsent+c.Resent <= total {
		return ""
	}
	return fmt.Sprintf("%d, because the group's total omits some, such as those from before a failover or a restore", c.Unsent+c.Resent)
}

// ExpiredText describes how many dead letters have left the dead letter topic.
func (c DeadLetterCounts) ExpiredText() string {
	text := fmt.Sprint(c.Expired)
	switch {
	case c.Expired == Unknown:
		return "unknown"
	case c.Expired > 0:
		text = fmt.Sprintf("%s, of which %d had not been resent", units.Plural(c.Expired, "dead letter"), c.ExpiredUnsent)
	}
	if c.Elsewhere > 0 {
		text += fmt.Sprintf("; %d more went to another dead letter topic, or to one that was deleted", c.Elsewhere)
	}
	return text
}
