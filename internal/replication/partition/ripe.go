package partition

import (
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
)

// Ripen notes which tombstones have had their time here, for the leader to count. now is the time
// that retention believes.
func (p *Partition) Ripen(now kafka.Timestamp) {
	var a after
	p.mu.Lock()
	defer p.release(&a)
	r, ripe := p.reapingLocked(), p.log.Ledger().Ripe(p.log.Start(), now, p.config.Load().DeleteRetentionMs)
	a.progressed = ripe != r.ripe && p.mu.role == follows
	r.ripe = ripe
}

// ripeLocked is compaction.Ledger.Ripe of this replica; NoOffset where the topic is not compacted.
func (p *Partition) ripeLocked() kafka.Offset {
	switch {
	case !p.config.Load().Compact:
		return kafka.NoOffset
	case p.mu.reaping == nil:
		return 0
	}
	// The log may have been cut or repaired since the last look.
	return max(0, min(p.mu.reaping.ripe, max(p.log.Ledger().Cleaned, p.log.Start())))
}

// hearRipeLocked notes what a follower says of its tombstones.
func (p *Partition) hearRipeLocked(replica kafka.BrokerID, ripe kafka.Offset, a *after) {
	if ripe < 0 && p.mu.reaping == nil {
		return
	}
	r := p.reapingLocked()
	if r.ripes == nil {
		r.ripes = make(map[kafka.BrokerID]ripeIn)
	}
	if heard := (ripeIn{p.mu.epoch, ripe}); r.ripes[replica] != heard {
		r.ripes[replica] = heard
		a.change |= Altered // the cleaner counts again
	}
}

// ripeIn is what a follower has said in a leader epoch.
type ripeIn struct {
	epoch kafka.LeaderEpoch
	ripe  kafka.Offset
}

// ripeOfLocked is below where a follower lets tombstones go. It is false for one that has no say:
// it reports progress, but nothing of this, as a broker of release 0.1.0 does.
func (p *Partition) ripeOfLocked(x isr.ReplicaState) (ripe kafka.Offset, counts bool) {
	if x.DurableEnd == kafka.NoOffset {
		return 0, p.config.Load().Compact
	}
	heard, ok := p.mu.reaping.ripes[x.ID]
	return heard.ripe, ok && heard.epoch == p.mu.epoch && heard.ripe >= 0
}

// mayLeadLocked reports whether an election can choose a replica as it is, now or in a moment.
func (p *Partition) mayLeadLocked(x isr.ReplicaState) bool {
	return x.InSync || x.Proposed || slices.Contains(p.mu.term.ELR, x.ID)
}
