package partition

import (
	"errors"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

// Upkeep is what one look after a partition did.
type Upkeep struct {
	Deleted []log.Deleted // segments that are no longer part of the log
	Swept   int           // files whose bytes were given back
	Due     kafka.Offset  // retention no longer wants the records below it, see Expire; 0: it wants all
}

// Maintain rolls a segment that is old enough, deletes the segments below the log start, and gives the bytes of files
// back that were deleted long enough ago. It deletes nothing by the topic's retention, but a leader says what is due.
// It waits for the disk.
func (p *Partition) Maintain(now kafka.Timestamp) (Upkeep, error) {
	rollErr := p.log.AllowRoll()
	p.mu.Lock()
	role, hw := p.mu.role, p.highLocked()
	if role == idle || p.mu.failed != nil {
		p.mu.Unlock()
		return Upkeep{}, nil
	}
	if rollErr == nil && role == leads {
		_, rollErr = p.log.RollExpired(now, hw)
	}
	if rollErr == nil && role == leads {
		rollErr = p.log.RollForEviction(p.Tiered().localRetention(), now)
	}
	if rollErr == nil && (role == leads || !p.mu.following.cutting) {
		rollErr = p.log.Ages().RollDeleted()
	}
	p.mu.Unlock()
	deleted, dropErr := p.log.DropBelowStart(now, hw)
	done, sweepErr := p.sweep(now, deleted)
	resumeErr := p.ResumeStable()
	if role == leads {
		done.Due = p.log.Due(now, hw)
	}
	return done, errors.Join(rollErr, dropErr, sweepErr, resumeErr)
}

// AwaitsRepair reports whether this replica leads, and refuses the new batches of idempotent producers because of corruption.
func (p *Partition) AwaitsRepair() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.role == leads && p.awaitsRepairLocked()
}

func (p *Partition) awaitsRepairLocked() bool {
	return p.log.Transactions().HiddenBatches() != nil && max(len(p.mu.term.Replicas), len(p.mu.term.ISR)) > 1
}

// askForRepair reports the corruption that hides batches from the producer table, if there is any.
func (p *Partition) askForRepair() {
	if corruption := p.log.Transactions().HiddenBatches(); corruption != nil {
		p.tellUnreadable(corruption)
	}
}

// ResumeStable lets the last stable offset and idempotent producers go on after the corruption that held them back was
// repaired or deleted. While it is there, its repair is asked for. It waits for the disk.
func (p *Partition) ResumeStable() error {
	rebuilt, err := p.log.Transactions().Resume(&p.mu)
	p.askForRepair()
	if rebuilt {
		p.notify(0)
	}
	return err
}

// Expire deletes what the topic's retention no longer wants at a confirmed time, and never at or above the high
// watermark. below is what Maintain found due before the confirmation: records that came since must not push others
// over retention.bytes. Nor does it pass what is released, where groups are named. A follower deletes nothing of its own accord.
// A tiered partition only asks for its log start to be raised. It waits for the disk.
func (p *Partition) Expire(confirmed permit.Confirmed, below kafka.Offset, released permit.Released) (Upkeep, error) {
	at, err := confirmed.Time()
	if err != nil {
		return Upkeep{}, err
	}
	p.mu.Lock()
	mayExpire, hw := p.mu.role == leads && p.mu.failed == nil, p.highLocked()
	epoch := p.mu.epoch
	p.mu.Unlock()
	if !mayExpire {
		return Upkeep{}, nil
	}
	if !p.Tiered().lockUntiered() {
		p.Tiered().expireLocal(epoch, at, min(hw, below), released)
		return Upkeep{}, nil
	}
	going := p.beforeRetention(at, min(hw, below), released)
	deleted, retainErr := p.log.RetainReleased(at, min(hw, below), released)
	p.trimming.End()
	p.afterRemoval(going)
	done, sweepErr := p.sweep(at, deleted)
	return done, errors.Join(retainErr, sweepErr, p.ResumeStable())
}

// sweep follows the deletion of segments.
func (p *Partition) sweep(now kafka.Timestamp, deleted []log.Deleted) (done Upkeep, err error) {
	if len(deleted) > 0 {
		p.notify(0) // the log starts later
	}
	done.Deleted = deleted
	if p.log.SweepIsDue(now) {
		done.Swept, err = p.log.Sweep(now)
	}
	return done, err
}

// CloseSegment begins a new segment where the one with this file name is being written. It may wait for the disk.
func (p *Partition) CloseSegment(file string) error {
	if err := p.log.AllowRoll(); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role == idle || p.mu.role == follows && p.mu.following.cutting || p.mu.failed != nil || p.log.Writes() != file {
		return nil
	}
	return p.log.Roll()
}

// ExpireProducers forgets producers that appended nothing for longer than after.
func (p *Partition) ExpireProducers(now kafka.Timestamp, after time.Duration) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.forgottenLocked(p.log.ExpireProducers(now, after))
}

// ShedProducers forgets producers without an open transaction that appended nothing after a time, to make room.
func (p *Partition) ShedProducers(silentSince kafka.Timestamp) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.forgottenLocked(p.log.ShedProducers(silentSince))
}

// forgottenLocked has a leader drop what else it knows of n producers that the log has forgotten, and returns n.
func (p *Partition) forgottenLocked(n int) int {
	if n > 0 && p.mu.role == leads && p.mu.txns != nil {
		p.mu.txns.Sweep(p.log.Producers())
	}
	return n
}
