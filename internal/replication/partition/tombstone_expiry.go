package partition

import (
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
)

// UpdateTombstoneExpiry recomputes the offset below which this replica's tombstones have outlived
// delete.retention.ms. A follower reports a change to its leader. `now` is the cluster time that retention uses.
func (p *Partition) UpdateTombstoneExpiry(now kafka.Timestamp) {
	var a after
	p.mu.Lock()
	defer p.release(&a)
	r, expired := p.tombstonesLocked(), p.log.Ledger().ReapableEnd(p.log.Start(), now, p.config.Load().DeleteRetentionMs)
	a.progressed = expired != r.expiredBelow && p.mu.role == follows
	r.expiredBelow = expired
}

// expiredBelowLocked returns the offset below which this replica is compacted and its tombstones have expired, or
// NoOffset if the topic is not compacted.
func (p *Partition) expiredBelowLocked() kafka.Offset {
	switch {
	case !p.config.Load().Compact:
		return kafka.NoOffset
	case p.mu.reaping == nil:
		return 0
	}
	// Limit the cached value, because the log may have been truncated or repaired since it was computed.
	return max(0, min(p.mu.reaping.expiredBelow, max(p.log.Ledger().Cleaned, p.log.Start())))
}

// noteFollowerExpiryLocked records the offset below which a follower reports that its tombstones have expired.
func (p *Partition) noteFollowerExpiryLocked(replica kafka.BrokerID, expired kafka.Offset, a *after) {
	if expired < 0 && p.mu.reaping == nil {
		return
	}
	r := p.tombstonesLocked()
	if r.followerExpiry == nil {
		r.followerExpiry = make(map[kafka.BrokerID]expiryReport)
	}
	report := expiryReport{p.mu.epoch, expired}
	if last, known := r.followerExpiry[replica]; !known || last != report { // The zero value is a valid report.
		r.followerExpiry[replica] = report
		a.change |= Altered // Make the log cleaner recompute how far tombstones may be removed.
	}
}

// expiryReport is a follower's report, in one leader epoch, of the offset below which its tombstones have expired.
type expiryReport struct {
	epoch        kafka.LeaderEpoch
	expiredBelow kafka.Offset
}

// followerExpiryLocked returns the offset below which a follower allows tombstones to be removed. Until its first report,
// that is 0. `counts` is false if the topic is not compacted and the follower has reported nothing.
func (p *Partition) followerExpiryLocked(x isr.ReplicaState) (expired kafka.Offset, counts bool) {
	if reported, known := p.reportedExpiryLocked(x.ID); known && x.DurableEnd != kafka.NoOffset {
		return reported, true
	}
	return 0, p.config.Load().Compact
}

// reportedExpiryLocked returns the offset below which a follower has reported, in this leader epoch, that its
// tombstones have expired.
func (p *Partition) reportedExpiryLocked(replica kafka.BrokerID) (expired kafka.Offset, known bool) {
	report, ok := p.mu.reaping.followerExpiry[replica]
	return report.expiredBelow, ok && report.epoch == p.mu.epoch && report.expiredBelow >= 0
}

// mayLeadLocked reports whether the replica could be elected leader now or soon: it is in the ISR or the ELR, or in
// a pending ISR expand proposal.
func (p *Partition) mayLeadLocked(x isr.ReplicaState) bool {
	return x.InSync || x.Proposed || slices.Contains(p.mu.term.ELR, x.ID)
}
