package partition

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/permit"
)

// Trim executes a client's DeleteRecords request; TrimOutcome tells when it may be acknowledged. REQUEST_TIMED_OUT
// means that a transaction below `before` is still open, so nothing was deleted and the caller should retry.
// POLICY_VIOLATION is returned for a compact-only topic, whose oldest records may be the latest values of their
// keys, for a mirror or a topic closed for failback, and for records that the groups in retention.groups have not
// released.
func (p *Partition) Trim(before kafka.Offset, released permit.Released) (isr.Trim, kafka.ErrorCode) {
	if p.config.Load().IsOnlyCompacted() && p.Offsets().Leading || p.IsMirror() || p.IsClosed() {
		return isr.Trim{}, kafka.ErrPolicyViolation
	}
	return p.trim(before, released)
}

// TrimOutcome returns ErrNone once no leader election can undo the DeleteRecords operation t. REQUEST_TIMED_OUT
// means that followers have not applied it yet, and the caller should poll again. Any other code ends the wait, and
// clients retry the request.
func (p *Partition) TrimOutcome(t isr.Trim) kafka.ErrorCode {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != leads || p.mu.epoch != t.Epoch {
		return kafka.ErrNotLeaderOrFollower
	}
	if p.Tiered().isOnLocked() && !p.planted.Plants(p.planted.TrimsOnlyDisk) {
		if p.Tier().Start < t.Start {
			return kafka.ErrRequestTimedOut
		}
		return kafka.ErrNone
	}
	switch p.mu.lead.TrimState(t) {
	case isr.TrimCommitted:
		return kafka.ErrNone
	case isr.TrimLacksReplicas:
		return kafka.ErrNotEnoughReplicasAfterAppend
	default:
		return kafka.ErrRequestTimedOut
	}
}

// DeleteRecords raises the log start offset to `before`, which may not exceed the high watermark or the start of an
// open transaction. A value of -1 means as far as allowed. It returns the new log start offset once that is durable
// on this replica. It is for internal topics, which are never tiered.
func (p *Partition) DeleteRecords(before kafka.Offset) (kafka.Offset, kafka.ErrorCode) {
	if _, code := p.trim(before, permit.Released{}); code != kafka.ErrNone {
		return kafka.NoOffset, code
	}
	return p.log.Start(), kafka.ErrNone
}

func (p *Partition) trim(before kafka.Offset, released permit.Released) (isr.Trim, kafka.ErrorCode) {
	o := p.Offsets()
	decided := p.log.Transactions().Retainable(o.HighWatermark)
	switch {
	case !o.Leading:
		return isr.Trim{}, kafka.ErrNotLeaderOrFollower
	case before == kafka.NoOffset:
		before = decided
	case before < 0 || before > o.HighWatermark:
		return isr.Trim{}, kafka.ErrOffsetOutOfRange
	// Otherwise the open transaction could commit records that are already deleted.
	case before > decided && !p.planted.Plants(p.planted.TrimsOpen):
		return isr.Trim{}, kafka.ErrRequestTimedOut
	}
	if before > max(o.LogStart, p.releasedEnd(released)) {
		return isr.Trim{}, kafka.ErrPolicyViolation
	}
	if !p.Tiered().lockUntiered() {
		return isr.Trim{Epoch: o.Epoch, Start: before, End: o.LogEnd}, p.Tiered().wantStart(o.Epoch, before, true)
	}
	going := p.beforeRemoval(before, true)
	err := p.log.SetStart(before)
	p.trimming.End()
	if err != nil {
		return isr.Trim{}, kafka.ErrKafkaStorageError
	}
	p.afterRemoval(going)
	var a after
	p.mu.Lock()
	defer p.release(&a)
	if p.mu.role != leads {
		return isr.Trim{}, kafka.ErrNotLeaderOrFollower
	}
	// Wake parked follower fetches, so that followers learn the new log start offset immediately.
	a.wake = p.mu.fetchers.TakeAll(a.wake)
	return p.mu.lead.Trimmed(before), kafka.ErrNone
}
