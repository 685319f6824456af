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
// An offset that last moved before a member went was probably that member's.
func (g *Group) hasOutsideReader(p PartitionLag) bool {
	sinceMove := time.Duration(p.UnchangedMs)*time.Millisecond + time.Second
	return p.isMoving() && (len(g.Members) > 0 || !slices.ContainsFunc(g.eventsWithin(sinceMove, clienthistory.RebalanceKinds...),
		clienthistory.Event.IsDeparture))
}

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
// longer than the consumer's commit interval explains. It needs FindHistory, but not FindAges.
func (g *Group) KeepsUp() bool {
	return !slices.ContainsFunc(g.Offsets, func(p PartitionLag) bool { return p.Lag > 0 && !g.keepsUpIn(p) })
}

func (g *Group) keepsUpIn(p PartitionLag) bool {
	if g.IsShare() {
		return len(g.Members) > 0 && p.Stuck == nil && p.BehindMs != Unknown && p.BehindMs < NormalDelay.Milliseconds()
	}
	if g.History == nil || p.Expired() > 0 || p.Member == "" && !g.hasOutsideReader(p) {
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

// hasWaited reports whether the committed offset has been unchanged, with a readable record after it, for so long. Many
// clients never commit past aborted records, so a transactional record does not count.
func (p PartitionLag) hasWaited(ms int64) bool {
	return p.hasReadableRecord() && !p.mayBeAborted && min(p.UnchangedMs, p.WaitedMs) >= max(ms, 1)
}

// wasBehindAtCommit reports whether the next record had already waited when the offset last changed.
func (p PartitionLag) wasBehindAtCommit() bool {
	return p.UnchangedMs > 0 && p.WaitedMs-p.UnchangedMs >= stallAge.Milliseconds()
}

func (p PartitionLag) hasReadableRecord() bool {
	waitsForTransaction := p.IsHeld() && p.Committed == p.Stable
	return p.Lag > 0 && p.Committed >= p.Start && !waitsForTransaction
}

// ownerReason says what is known about the lag of a partition that has an owner. `ok` is false if nothing shows that
// the owner is behind.
func (c *causeCollector) ownerReason(p PartitionLag) (reason Reason, ok bool) {
	stallMs := stallAge.Milliseconds()
	switch {
	case !p.isMoving() && c.isSettled && p.hasWaited(c.progressAgeMs[p.Member]+stallMs):
		return StalledPartition, true
	case !p.isMoving() && p.hasReadableRecord() && min(p.UnchangedMs, p.BehindMs) >= stallMs:
		return NoProgress, true
	case p.Hot != nil:
		return HotPartition, p.wasBehindAtCommit()
	}
	return ConsumerBehind, p.wasBehindAtCommit()
}
