package partition

import (
	"errors"
	"slices"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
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
	// began identifies the state of the leader's log from which this follower started copying.
	began compaction.Source
	// inherited is the last leader epoch in which this follower adopted the leader's compaction ledger.
	inherited kafka.LeaderEpoch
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
		p.mu.reaping = &tombstoneState{epoch: kafka.NoLeaderEpoch, inherited: kafka.NoLeaderEpoch, expiredBelow: kafka.NoOffset}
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
	case f.rules.Surrenders(history{p.log}):
		if _, matched := f.rules.Progress(0); !matched {
			return c, ErrRecoveryPending
		}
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

// electability says whether a leader election may rely on a follower's log. An electable follower has all committed
// records, so it has seen every removed tombstone, and must never be told to discard its log.
type electability uint8

const (
	// perhapsElectable means that the follower is in the ISR or ELR but has restarted and may have lost records. If
	// it fetches below removed tombstones, it gets no records until the metadata settles its status.
	perhapsElectable electability = iota + 1
	electable
)

// noteFollowerFetchLocked records a follower's fetch offset, and adds the leader's tombstone state and the
// follower's electability to the result.
func (p *Partition) noteFollowerFetchLocked(r FollowerRead, result *FollowerResult) {
	result.Told.ReapableOnAll, result.Told.CleanTarget = p.everywhereLocked(), p.wantedLocked()
	if t := p.mu.term; slices.Contains(t.ISR, r.Replica) || slices.Contains(t.ELR, r.Replica) {
		switch {
		case !slices.Contains(t.Candidates, isr.Candidate{ID: r.Replica, Epoch: r.ReplicaEpoch}):
			result.standing = perhapsElectable
		// Compacted records are committed, even if a crash has moved the high watermark back. A follower that
		// fetches below them has lost records, possibly without knowing, and is treated as not electable.
		case r.From >= max(p.highLocked(), p.log.Ledger().Cleaned):
			result.standing = electable
		}
	}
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

// isCompacted reports whether compaction on the leader or on this replica affects how the fetch response r must be
// applied.
func (p *Partition) isCompacted(r Replicated) bool {
	return r.Told.SupersedeEnd > 0 || r.From < p.log.CompactionState().SupersedeEnd
}

func (p *Partition) copyStateLocked() compaction.FollowerLog {
	r, rules, own := p.tombstonesLocked(), &p.mu.following.rules, p.log.Ledger()
	return compaction.FollowerLog{Start: p.log.Start(), End: p.log.End(), FirstSource: r.began, Cleaned: own.Cleaned,
		SupersedeEnd: own.SupersedeEnd, Reaped: own.Reaped,
		PredatesRecovery: rules.Surrenders(history{p.log}) && r.inherited < rules.Forced()}
}

// MustPrepare reports whether Replicate must do blocking disk I/O before it can append these records, because of
// compaction or because of the records' age.
func (p *Partition) MustPrepare(r Replicated) bool {
	if r.hasOldDates(p) || len(r.Producers) > 0 {
		return true
	}
	if r.Code != kafka.ErrNone || !p.isCompacted(r) {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	anew, inherited := p.copyRulesLocked(p.copyStateLocked(), r)
	own := p.log.Ledger()
	return anew || !inherited(own).Equal(own)
}

// copyRulesLocked decides whether the follower must discard its log and copy the partition again (`anew`). If not,
// `inherited` merges the leader's compaction state into the follower's ledger. Injected faults can alter both
// results.
func (p *Partition) copyRulesLocked(c compaction.FollowerLog, r Replicated) (anew bool,
	inherited func(compaction.Ledger) compaction.Ledger) {
	_, matched := p.mu.following.rules.Progress(0)
	// Check for deleted keys only when the follower first reconnects. A leader of release 0.1.0 removes tombstones
	// while a follower is still copying, so a continuous check would restart the copy forever.
	returns := !matched && !p.mu.following.electable
	anew = c.MustRecopy(r.Told, r.Epoch) && !p.planted.ForgetReaped || c.LacksKeys() || returns && c.ServesDeleted(r.Told)
	if matched && c.End >= r.HighWatermark {
		// Keep the log, because the leader may be expanding the ISR with this follower based on its reported
		// progress.
		anew = false
	}
	if p.planted.InheritNothing {
		r.Told.Reaped = 0
	}
	return anew, func(own compaction.Ledger) compaction.Ledger { return c.Inherited(own, r.Told) }
}

// prepare updates a follower's compaction ledger before it appends records of a compacted log. It returns anew=true
// if the follower must discard its log, because it may hold a value whose tombstone is gone or lack a value that
// the leader has. The caller holds the partition's turn lock.
func (p *Partition) prepare(r Replicated) (anew bool, err error) {
	if !p.isCompacted(r) {
		return false, nil
	}
	p.mu.Lock()
	c := p.copyStateLocked()
	if c.Start == c.End {
		p.mu.reaping.began = r.Told.Source(r.Epoch)
	}
	anew, inherited := p.copyRulesLocked(c, r)
	if !anew {
		p.mu.reaping.inherited = r.Epoch
	}
	p.mu.Unlock()
	if own := p.log.Ledger(); anew || inherited(own).Equal(own) {
		return anew, nil
	}
	return false, p.log.ChangeLedger(inherited)
}

// ErrStillElectable reports that a follower must discard its log but cannot do so yet, because it could still be
// elected leader.
var ErrStillElectable = errors.New("this replica has missed deleted keys, and copies its partition anew " +
	"as soon as the controller knows that it cannot lead")

// resetLog empties the log of a follower that has missed tombstones. A follower that can still be elected keeps its
// log until the metadata rules that out, because it would otherwise lead with an empty log. The caller holds the
// partition's turn lock.
func (p *Partition) resetLog(r Replicated, a *after) error {
	p.mu.Lock()
	electable, inSync := p.mu.following.electable, p.mu.following.copies
	p.mu.Unlock()
	if electable {
		a.missed = r.Told.Reaped
		return ErrStillElectable
	}
	return p.giveUp(func() (func() error, error) { return p.storage.Renew(p.log, r.Epoch, inSync) })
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
