package partition

import (
	"errors"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

// Tiered groups the methods of a partition that deal with tiered storage.
//
// The log start of a tiered partition is in the metadata. Retention and trims only ask for a higher start. The broker
// takes the request with TakeRaise and sends it to the controller, and ApplyStart then deletes the local records.
type Tiered struct{ p *Partition }

// Tiered returns the partition's methods for tiered storage.
func (p *Partition) Tiered() Tiered { return Tiered{p} }

// startRaise is a leader's state for raising the log start of a tiered partition in one leader epoch.
type startRaise struct {
	epoch     kafka.LeaderEpoch
	wanted    kafka.Offset // wanted is the start that is still to be sent to the controller, or 0.
	trimmedTo kafka.Offset // trimmedTo is the highest start that a trim has asked for.
	told      kafka.Offset // told is the start up to which the listener knows of the removals.
	// creates is true from when the command that creates the record is sent until the record is seen. That command
	// may arrive after tiering was switched off again.
	creates bool
}

// IsOn reports whether the partition has a tier record, or is about to get one.
func (t Tiered) IsOn() bool {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	return t.isOnLocked()
}

func (t Tiered) isOnLocked() bool {
	r := t.raiseLocked()
	return t.p.config.Load().Tiering.Enabled || t.p.Tier().Exists || r != nil && r.creates
}

// logStart returns the log start offset that clients see.
func (p *Partition) logStart() kafka.Offset {
	local := p.log.Start() // Read first, because an eviction is allowed by a record that must be seen with it.
	return p.Tier().logStart(local)
}

// releasedEnd returns the offset below which retention and trims need not wait for the groups in retention.groups.
func (p *Partition) releasedEnd(released permit.Released) kafka.Offset {
	end, committed := p.log.ReleasedEnd(released), released.Below(p.id, string(p.config.Load().Groups))
	// The ages of the local segments say nothing about unread records that were evicted.
	if o := p.Offsets(); o.LocalStart > max(o.LogStart, committed) {
		return committed
	}
	return end
}

// lockUntiered reports whether records may be deleted without the metadata. If so, the caller holds p.trimming. That
// lock keeps TakeRaise from creating the record with a start that the deletion is about to pass.
func (t Tiered) lockUntiered() bool {
	p := t.p
	p.trimming.Take()
	p.mu.Lock()
	defer p.mu.Unlock()
	if t.isOnLocked() && !p.planted.Plants(p.planted.TrimsOnlyDisk) {
		p.trimming.End()
		return false
	}
	p.mu.raise = nil
	return true
}

// raiseLocked returns the state of the present leader epoch, or nil if nothing was asked in it.
func (t Tiered) raiseLocked() *startRaise {
	if r := t.p.mu.raise; r != nil && t.p.mu.role == leads && r.epoch == t.p.mu.epoch {
		return r
	}
	return nil
}

// beginRaiseLocked returns a leader's state of the present epoch, and creates it if necessary.
func (t Tiered) beginRaiseLocked() *startRaise {
	if t.raiseLocked() == nil {
		t.p.mu.raise = &startRaise{epoch: t.p.mu.epoch, told: t.p.logStart()}
	}
	return t.p.mu.raise
}

// wantStart asks for the log start to be raised to `start`, if this replica still leads in the given epoch. It blocks
// on disk I/O.
func (t Tiered) wantStart(epoch kafka.LeaderEpoch, start kafka.Offset, byTrim bool) kafka.ErrorCode {
	p := t.p
	if start > p.log.Start() && p.isListenedTo() { // Share groups count missed records as soon as they see the new start.
		p.log.SkippedOffsets().BeforeRemoval(start)
	}
	p.mu.Lock()
	if p.mu.role != leads || p.mu.epoch != epoch {
		p.mu.Unlock()
		return kafka.ErrNotLeaderOrFollower
	}
	r := t.beginRaiseLocked()
	r.wanted = max(r.wanted, start)
	if byTrim {
		r.trimmedTo = max(r.trimmedTo, start)
	}
	p.mu.Unlock()
	if p.outward.startWanted != nil {
		p.outward.startWanted()
	}
	return kafka.ErrNone
}

// expireLocal applies retention to the local log, up to the offset `below`. It does nothing while older records are
// only in the store, because those have to expire first; see ExpireBelow.
func (t Tiered) expireLocal(epoch kafka.LeaderEpoch, at kafka.Timestamp, below kafka.Offset, released permit.Released) {
	due := t.p.log.Due(at, min(below, t.p.releasedEnd(released)))
	if o := t.p.Offsets(); o.LocalStart <= o.LogStart && due > o.LogStart {
		_ = t.wantStart(epoch, due, false) // After a change of leader, the new leader applies the retention.
	}
}

// Expiry says which evicted records the topic's settings no longer keep.
type Expiry struct {
	Epoch kafka.LeaderEpoch // Epoch is the leader epoch in which the offsets were computed.
	Below kafka.Offset
	// Unheld is the offset below which the records are older than retention.groups.max.ms.
	Unheld kafka.Offset
}

// ExpireBelow asks for the log start to be raised over evicted records, as far as the groups in retention.groups allow.
// The expiry must follow from settings that were read after `confirmed` was obtained. It blocks on disk I/O.
func (t Tiered) ExpireBelow(confirmed permit.Confirmed, x Expiry, released permit.Released) error {
	if _, err := confirmed.Time(); err != nil {
		return err
	}
	if t.p.planted.Plants(t.p.planted.ExpiresEvicted) {
		x.Below = t.p.Tier().Evictable
	}
	o := t.p.Offsets()
	start := min(x.Below, t.p.Tier().Evictable, t.p.log.Transactions().Retainable(o.HighWatermark),
		max(x.Unheld, t.p.releasedEnd(released)))
	if start > o.LogStart {
		_ = t.wantStart(x.Epoch, start, false) // After a change of leader, the new leader applies the retention.
	}
	return nil
}

// Raise is a log start that a leader asks the controller to store.
type Raise struct {
	Epoch kafka.LeaderEpoch
	Start kafka.Offset
}

// HasRaise reports whether TakeRaise has something to return.
func (t Tiered) HasRaise(followsLog bool) bool {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	_, ok := t.nextRaiseLocked(followsLog)
	return ok
}

// TakeRaise returns the start that the controller should store, and forgets the requests behind it. A request is sent
// only once, because the groups' offsets that allowed it may have changed before a retry.
//
// With followsLog, the leader also asks by itself for a missing record, and for a start that it has reached on disk
// before the record existed. The caller must have the newest metadata, or evicted records would be taken for deleted.
func (t Tiered) TakeRaise(followsLog bool) (Raise, bool) {
	p := t.p
	p.trimming.Take()
	defer p.trimming.End()
	p.mu.Lock()
	defer p.mu.Unlock()
	next, ok := t.nextRaiseLocked(followsLog)
	if ok {
		r := t.beginRaiseLocked()
		r.wanted, r.creates = 0, !p.Tier().Exists
	}
	return next, ok
}

func (t Tiered) nextRaiseLocked(followsLog bool) (Raise, bool) {
	p := t.p
	if p.mu.role != leads {
		return Raise{}, false
	}
	start, tier, wanted := p.logStart(), p.Tier(), kafka.Offset(0)
	if r := t.raiseLocked(); r != nil {
		wanted = r.wanted
	}
	lags := tier.Exists && start > tier.Start || !tier.Exists && t.isOnLocked()
	return Raise{p.mu.epoch, max(start, wanted)}, wanted > tier.Start || followsLog && lags
}

// ApplyStart makes a leader follow the start in the metadata: it deletes the local records below that start, and tells
// the listener what the groups can no longer read. It reports whether it has to be called again, because the high
// watermark is still below the start. It blocks on disk I/O.
func (t Tiered) ApplyStart() (again bool, err error) {
	p := t.p
	p.mu.Lock()
	o, tier, r := p.offsetsLocked(), p.Tier(), t.raiseLocked()
	start, from, byTrim := min(tier.Start, o.HighWatermark), o.LocalStart, false
	if r != nil {
		from, byTrim = min(from, r.told), start <= r.trimmedTo
		r.creates = r.creates && !tier.Exists
	}
	p.mu.Unlock()
	if again = o.Leading && start < tier.Start; !o.Leading || start <= from {
		return again, nil
	}
	removal := Removal{ID: p.id, From: from, To: from, ByTrim: byTrim}
	if p.isListenedTo() {
		if start > o.LocalStart {
			p.log.SkippedOffsets().BeforeRemoval(start)
		}
		// Evicted offsets cannot be examined, and all count as records.
		removal.To = p.log.RecordsEnd(min(o.LocalStart, start), start)
	}
	if removal.To > removal.From { // Clients have lost the records already, even if the local deletion fails.
		p.outward.listener.Removed(removal)
	}
	err = p.log.SetStart(start)
	a := after{change: Altered}
	p.mu.Lock()
	defer p.release(&a)
	if r != nil {
		r.told = max(r.told, start)
	}
	if err == nil && p.mu.role == leads && p.mu.epoch == o.Epoch {
		a.wake = p.mu.fetchers.TakeAll(p.mu.readers.TakeAll(a.wake))
		p.mu.lead.Trimmed(start)
	}
	return again, err
}

// mayHaveReplaced reports whether the store may have had another record at an offset below the local start than this leader
// had. That is so if the record is from before the last forced recovery, and was not known to be committed then.
func (t Tiered) mayHaveReplaced(offset kafka.Offset) bool {
	p := t.p
	p.mu.Lock()
	term := p.mu.term
	p.mu.Unlock()
	if term.Forced == 0 || !p.Tier().Exists {
		return false
	}
	_, recoveredAt := p.log.EpochHistoryFloor(term.Forced - 1)
	return term.KeptTo <= offset && offset < min(recoveredAt, p.log.Start())
}

var errNotIdle = errors.New("the replica has got a role, or its log has changed")

// BeginAt makes the log of a replica without a role begin at `start`, because the store has the records below that
// offset. They may be other records, so the log keeps nothing that it has derived from its own. `keep` is called first, to save
// the records that are dropped. BeginAt blocks on disk I/O.
func (t Tiered) BeginAt(start kafka.Offset, keep func() error) error {
	p := t.p
	epoch, end := p.log.Tail()
	if err := keep(); err != nil { // The turn is not held for the copy, which can take minutes.
		return err
	}
	p.takeTurn()
	defer p.endTurn()
	if o := p.Offsets(); o.Leading || o.Following || o.LogEnd != end || p.log.LastEpoch() != epoch {
		return errNotIdle
	}
	if start < end {
		if err := p.log.ForgetBelow(start); err != nil {
			return err
		}
		return p.log.SetStart(start)
	}
	if err := p.storage.Restart(p.log, start); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.durable, p.mu.high = start, start
	return nil
}
