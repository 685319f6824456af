package partition

import (
	"errors"
	"slices"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// tombstoneState is what a replica needs to know about the other replicas before it may remove tombstones. It is
// allocated on demand, because most partitions do not need it.
type tombstoneState struct {
	// everywhere is the offset below which all replicas allow tombstones to be removed, and wanted is how far the
	// leader wants followers to compact. The leader computes both and sends them to followers in compaction.PeerState.
	everywhere, wanted kafka.Offset
	epoch              kafka.LeaderEpoch // epoch is the leader epoch in which the leader computed these offsets.
	// expiredBelow is the offset below which this replica's tombstones have outlived delete.retention.ms, or
	// NoOffset before the first check.
	expiredBelow   kafka.Offset
	followerExpiry map[kafka.BrokerID]expiryReport
	behind         map[kafka.BrokerID]laggingReplica
	origin         follower.Origin
	// orphaned is the minimum Reaped offset that the leader reports to followers. It is set if the compaction
	// ledger could not be written.
	orphaned kafka.Offset
	// pins counts the backups that are reading the log. No tombstone is removed while it is positive.
	pins int
}

// laggingReplica is the fetch offset of an out-of-sync replica, and the time since which that offset has not
// changed. Unlike the replica's reported progress, the fetch offset goes back when the replica discards its log and
// starts over.
type laggingReplica struct {
	at    kafka.Offset
	since time.Time
}

func (p *Partition) tombstonesLocked() *tombstoneState {
	if p.mu.reaping == nil {
		p.mu.reaping = &tombstoneState{epoch: kafka.NoLeaderEpoch, expiredBelow: kafka.NoOffset}
	}
	return p.mu.reaping
}

func (p *Partition) everywhereLocked() kafka.Offset {
	if p.mu.reaping == nil {
		return 0
	}
	return p.mu.reaping.everywhere
}

func (p *Partition) wantedLocked() kafka.Offset {
	if p.mu.reaping == nil {
		return 0
	}
	return p.mu.reaping.wanted
}

// These errors say why a replica may not be compacted at the moment.
var (
	ErrNoRole          = errors.New("the partition has no leader")
	ErrRecoveryPending = errors.New("the replica has not followed the forced recovery of its partition yet")
)

// Cleanable holds the replication state that limits how far the log cleaner may compact a replica.
type Cleanable struct {
	HighWatermark, LastStable, Everywhere kafka.Offset
	// Wanted is the offset up to which the leader wants this follower to compact.
	Wanted kafka.Offset
	// Behind is the slowest replica for which the leader delays tombstone removal, or NoBroker if there is none.
	Behind kafka.BrokerID
}

// Cleanable returns the offsets that limit compaction of this replica, or an error if the log must not be compacted
// now. On a leader it also recomputes how far tombstones may be removed, for the followers to fetch. Out-of-sync
// replicas that have made no progress for `replicaWait` are not waited for.
func (p *Partition) Cleanable(replicaWait time.Duration) (Cleanable, error) {
	var a after
	p.mu.Lock()
	defer p.release(&a)
	o := p.offsetsLocked()
	c := Cleanable{HighWatermark: o.HighWatermark, LastStable: o.LastStable, Behind: kafka.NoBroker}
	if p.config.Load().Copied {
		c.LastStable = min(c.LastStable, p.mu.policy.confirmedEnd())
	}
	switch f := &p.mu.following; {
	case p.errLocked() != nil:
		return c, p.errLocked()
	case p.mu.role == idle:
		return c, ErrNoRole
	case p.mu.role == leads:
		c.Behind = p.updateHorizonLocked(o.HighWatermark, replicaWait)
	case f.forced.Covers(p.log.LastEpoch()) && !f.rules.HasMatched():
		return c, ErrRecoveryPending
	}
	c.Everywhere = min(p.everywhereLocked(), o.HighWatermark)
	if r := p.mu.reaping; r != nil && r.pins > 0 {
		c.Everywhere = 0
	}
	if p.mu.role == follows {
		c.Wanted = p.wantedLocked()
	}
	return c, nil
}

// updateHorizonLocked computes, on the leader, the offset below which all replicas allow tombstones to be removed.
// It returns the replica that holds this offset back, or NoBroker.
func (p *Partition) updateHorizonLocked(high kafka.Offset, replicaWait time.Duration) kafka.BrokerID {
	r, now, slowest := p.tombstonesLocked(), p.clock.Now(), kafka.NoBroker
	before := r.behind
	if r.epoch != p.mu.epoch {
		before = nil
	}
	r.everywhere, r.wanted, r.epoch, r.behind = high, p.log.Ledger().CleanTarget(), p.mu.epoch, nil
	if own := p.expiredBelowLocked(); own != kafka.NoOffset {
		r.everywhere = min(high, own)
	}
	// A group in retention.groups that has read a key's value must also see the key's tombstone.
	r.everywhere = min(r.everywhere, p.releasedLocked())
	for _, x := range p.mu.lead.Describe() {
		if x.ID == p.self {
			continue
		}
		waits := true
		if !x.InSync { // An in-sync replica has all committed records and needs no such check.
			l, known := before[x.ID]
			if !known {
				l = laggingReplica{x.FetchEnd, now}
			}
			end := min(l.at, x.FetchEnd)
			if !p.IsPageCached() {
				end = min(end, x.DurableEnd)
			}
			if r.behind == nil {
				r.behind = make(map[kafka.BrokerID]laggingReplica)
			}
			r.behind[x.ID], waits = l, now.Sub(l.since) < replicaWait
			if waits && end < r.everywhere {
				r.everywhere, slowest = max(end, 0), x.ID
			}
		}
		if expired, counts := p.followerExpiryLocked(x); counts && expired < r.everywhere && (waits || p.mayLeadLocked(x)) {
			r.everywhere = expired
			if expired < r.wanted { // The replica counts as slowest only if a tombstone is waiting for it.
				slowest = x.ID
			}
		}
	}
	return slowest
}

// PinTombstones stops this replica from removing tombstones until the returned function is called. Otherwise a
// backup that has already read a key's value could miss the key's deletion.
func (p *Partition) PinTombstones() (end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tombstonesLocked().pins++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.tombstonesLocked().pins--
	}
}

// ReportUnreadable reports that another component, such as the log cleaner, failed to read this replica's records.
func (p *Partition) ReportUnreadable(err error) { p.tellUnreadable(err) }

// readBetweenCompactions calls `read`, which sets *rng, and returns the compaction state that held during the call. It
// releases the range and reads again if compaction has changed the log meanwhile, which happens once or twice per compaction.
func (p *Partition) readBetweenCompactions(rng *log.Range, read func()) compaction.PeerState {
	for {
		state := p.log.CompactionState()
		read()
		if state == p.log.CompactionState() {
			return state
		}
		rng.Release()
	}
}

// noteFollowerFetchLocked records a follower's fetch offset, and adds the leader's tombstone state and the
// facts for follower.Fetch.Tell to the result.
func (p *Partition) noteFollowerFetchLocked(r FollowerRead, result *FollowerResult) {
	result.Told.ReapableOnAll, result.Told.CleanTarget = p.everywhereLocked(), p.wantedLocked()
	t := p.mu.term
	result.fetch = follower.Fetch{IsInISR: slices.Contains(t.ISR, r.Replica), IsInELR: slices.Contains(t.ELR, r.Replica),
		IsCandidate: slices.Contains(t.Candidates, isr.Candidate{ID: r.Replica, Epoch: r.ReplicaEpoch}),
		From:        r.From, HighWatermark: p.highLocked(), Cleaned: p.log.Ledger().Cleaned}
	if x := p.mu.reaping; x != nil {
		result.orphaned = x.orphaned
		if l, behind := x.behind[r.Replica]; behind && l.at != r.From {
			x.behind[r.Replica] = laggingReplica{r.From, p.clock.Now()}
		}
	}
}

// adoptLedger adjusts the compaction ledger before this replica becomes leader. After a forced recovery, the log
// may end below the offsets in the ledger inherited from the old leader, and new records will reuse those offsets.
// The caller holds the partition's turn lock.
func (p *Partition) adoptLedger() {
	end := p.log.End()
	if p.log.CompactionState().SupersedeEnd <= end {
		return
	}
	if err := p.log.ChangeLedger(func(x compaction.Ledger) compaction.Ledger { return x.AfterLostTail(end) }); err != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		r := p.tombstonesLocked()
		r.orphaned = max(r.orphaned, end+1) // The disk is full, so keep the value in memory.
	}
}

// noteHorizonLocked stores the limits for compaction and tombstone removal that the leader sent in a fetch
// response.
func (p *Partition) noteHorizonLocked(state compaction.PeerState) {
	if state.ReapableOnAll == 0 && state.CleanTarget == 0 && p.mu.reaping == nil {
		return
	}
	r := p.tombstonesLocked()
	r.everywhere, r.wanted = state.ReapableOnAll, state.CleanTarget
}

// CompactionOf returns the topic settings that determine when the log is compacted.
func CompactionOf(c *config.Topic) compaction.Settings {
	return compaction.Settings{MinLag: c.MinCompactionLagMs, MaxLag: c.MaxCompactionLagMs,
		DeleteRetention: c.DeleteRetentionMs, SegmentAge: c.SegmentMs, Ratio: c.MinDirtyRatio}
}
