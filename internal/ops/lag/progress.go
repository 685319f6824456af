package lag

import (
	"slices"
	"time"

	"holdfast/internal/coordinator/clienthistory"
)

const (
	// stallAge is for how long records must wait before that is reported. Kafka Streams commits every 30 s.
	stallAge = 30 * time.Second
	// longestCommitInterval separates an application that commits rarely from one that was stopped or idle.
	longestCommitInterval = 10 * time.Minute
)

// applyArrival sets WaitedMs, and lowers BehindMs, by the earlier end offsets that the coordinator has reported. It is
// called both after the history and after the record's timestamp have been read, which may happen in either order.
func (p *PartitionLag) applyArrival() {
	if p.Lag <= 0 || p.BehindMs == Unknown {
		return
	}
	// The coordinator may know a later commit, and UnchangedMs is about that one.
	next := max(p.nextRecord, p.progress.Offset)
	p.WaitedMs = 0
	for _, sample := range p.progress.Ends {
		if sample.End > next {
			p.WaitedMs = max(p.WaitedMs, sample.AgeMs)
		} else {
			p.BehindMs = min(p.BehindMs, sample.AgeMs)
		}
	}
	p.BehindMs = max(p.BehindMs, p.WaitedMs)
}

// isMoving reports whether the committed offset has advanced, and its next advance is not overdue.
func (p PartitionLag) isMoving() bool {
	interval := p.progress.IntervalMs
	return interval > 0 && interval <= longestCommitInterval.Milliseconds() && p.UnchangedMs < interval*3/2+NormalDelay.Milliseconds()
}

// hasOutsideReader reports whether a consumer that is no member reads the partition, as one that uses assign() does.
// If a group has recently lost its last member, its offsets were probably moved by that member, or by a reset since.
func (g *Group) hasOutsideReader(p PartitionLag) bool {
	recently := time.Duration(p.UnchangedMs)*time.Millisecond + longestCommitInterval
	hadMembers := g.departuresWithin(recently) > 0 || len(g.eventsWithin(recently, clienthistory.Removed)) > 0
	return p.isMoving() && (len(g.Members) > 0 || !hadMembers)
}

// isArrivalUnknown reports whether the next record may be older than all of the coordinator's samples, as after a change
// of coordinator. Only its timestamp then says for how long it has waited.
func (p PartitionLag) isArrivalUnknown() bool {
	next := max(p.Committed, p.nextRecord, p.progress.Offset)
	return p.Lag > 0 && !slices.ContainsFunc(p.progress.Ends, func(e clienthistory.EarlierEnd) bool { return e.End <= next })
}

// HasUnknownArrivals reports whether only FindAges can tell that the group may be behind in some partition.
func (g *Group) HasUnknownArrivals() bool { return g.has(PartitionLag.isArrivalUnknown) }

// mayBeBehind reports whether the consumer was behind at its last commit according to the next record's timestamp, and
// no sample of the coordinator contradicts that.
func (p PartitionLag) mayBeBehind() bool {
	return p.isArrivalUnknown() && p.BehindMs-p.UnchangedMs >= stallAge.Milliseconds()
}

// MayBeBehind reports whether timestamps suggest a delay that the coordinator has not ruled out. It needs FindAges.
func (g *Group) MayBeBehind() bool { return g.has(PartitionLag.mayBeBehind) }

// OutsideCommit reports whether a group without members has offsets that move, and how long ago the last one did.
func (g *Group) OutsideCommit() (ageMs int64, ok bool) {
	for _, p := range g.Offsets {
		if len(g.Members) == 0 && g.hasOutsideReader(p) && (!ok || p.UnchangedMs < ageMs) {
			ageMs, ok = p.UnchangedMs, true
		}
	}
	return ageMs, ok
}

// KeepsUp reports whether every partition with a lag has a consumer, and no record there is known to have waited for
// longer than the consumer's commit interval explains. It needs FindHistory. After FindAges, it also considers MayBeBehind.
func (g *Group) KeepsUp() bool {
	return !slices.ContainsFunc(g.Offsets, func(p PartitionLag) bool { return p.Lag > 0 && !g.keepsUpIn(p) })
}

func (g *Group) keepsUpIn(p PartitionLag) bool {
	if g.IsShare() {
		return len(g.Members) > 0 && p.Stuck == nil && p.BehindMs != Unknown && p.BehindMs < NormalDelay.Milliseconds()
	}
	if g.History == nil || p.Expired() > 0 || p.mayBeBehind() || p.Member == "" && !g.hasOutsideReader(p) {
		return false
	}
	allowedMs := stallAge.Milliseconds()
	if p.isMoving() {
		allowedMs += p.UnchangedMs
	} else if len(p.progress.Ends) == 0 {
		return p.UnchangedMs < allowedMs
	}
	next := max(p.Committed, p.nextRecord, p.progress.Offset)
	return !slices.ContainsFunc(p.progress.Ends, func(e clienthistory.EarlierEnd) bool { return e.End > next && e.AgeMs >= allowedMs })
}

// standstillMs returns for how long a readable record has waited at an unchanged committed offset, or at most 0.
func (p PartitionLag) standstillMs() int64 {
	waitsForTransaction := p.IsHeld() && p.Committed == p.Stable
	if p.Lag <= 0 || p.Committed < p.Start || waitsForTransaction {
		return 0
	}
	return min(p.UnchangedMs, p.BehindMs)
}

// departuresDuring counts the members that have gone during the standstill of p, as far as the history has them.
func (g *Group) departuresDuring(p PartitionLag) int {
	return g.departuresWithin(time.Duration(p.standstillMs()) * time.Millisecond)
}

func (g *Group) departuresWithin(age time.Duration) int {
	events := g.eventsWithin(age, clienthistory.RebalanceKinds...)
	return len(slices.DeleteFunc(events, func(e clienthistory.Event) bool { return !e.IsDeparture() }))
}

// wasBehindAtCommit reports whether the next record had already waited when the offset last changed.
func (p PartitionLag) wasBehindAtCommit() bool {
	return p.UnchangedMs > 0 && p.WaitedMs-p.UnchangedMs >= stallAge.Milliseconds()
}

// ownerReason says what is known about the lag of a partition that has an owner. `ok` is false if nothing shows that
// the owner is behind.
func (g *Group) ownerReason(p PartitionLag) (reason Reason, ok bool) {
	switch {
	case p.standstillMs() >= stallAge.Milliseconds() && (!p.isMoving() || g.departuresDuring(p) > 1):
		return NoProgress, true
	case p.Hot != nil:
		return HotPartition, p.wasBehindAtCommit()
	}
	return ConsumerBehind, p.wasBehindAtCommit()
}
