package partition

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/permit"
)

// Trim is DeleteRecords for a client: TrimOutcome says when it may be acknowledged. A topic that is
// only compacted refuses, because its oldest records may be the newest of their keys. REQUEST_TIMED_OUT says
// that a transaction below before has not ended, and nothing was done: ask again. POLICY_VIOLATION is also for more than named groups
// have released.
func (p *Partition) Trim(before kafka.Offset, released permit.Released) (isr.Trim, kafka.ErrorCode) {
	if p.config.Load().IsOnlyCompacted() && p.snapshot().Leading || p.IsMirror() || p.IsClosed() {
		return isr.Trim{}, kafka.ErrPolicyViolation
	}
	return p.trim(before, released)
}

// TrimOutcome is ErrNone when no election can undo the trim any more. REQUEST_TIMED_OUT says that
// followers are still at it: ask again. The other codes end the wait, and clients retry them.
func (p *Partition) TrimOutcome(t isr.Trim) kafka.ErrorCode {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != leads || p.mu.epoch != t.Epoch {
		return kafka.ErrNotLeaderOrFollower
	}
	switch p.mu.lead.TrimState(t) {
	case isr.TrimHolds:
		return kafka.ErrNone
	case isr.TrimLacksReplicas:
		return kafka.ErrNotEnoughReplicasAfterAppend
	default:
		return kafka.ErrRequestTimedOut
	}
}

// DeleteRecords raises the log start offset to before, exclusive, never above
// the high watermark or past an open transaction; before -1 means as far as that. It waits until the new
// start is durable here, and returns it.
func (p *Partition) DeleteRecords(before kafka.Offset) (kafka.Offset, kafka.ErrorCode) {
	if _, code := p.trim(before, permit.Released{}); code != kafka.ErrNone {
		return kafka.NoOffset, code
	}
	return p.log.Start(), kafka.ErrNone
}

func (p *Partition) trim(before kafka.Offset, released permit.Released) (isr.Trim, kafka.ErrorCode) {
	o := p.snapshot()
	decided := p.log.Transactions().Retainable(o.HighWatermark)
	switch {
	case !o.Leading:
		return isr.Trim{}, kafka.ErrNotLeaderOrFollower
	case before == kafka.NoOffset:
		before = decided
	case before < 0 || before > o.HighWatermark:
		return isr.Trim{}, kafka.ErrOffsetOutOfRange
	case before > decided && !p.planted.Plants(p.planted.TrimsOpen): // it would commit records that nobody can read
		return isr.Trim{}, kafka.ErrRequestTimedOut
	}
	if before > max(o.LogStart, p.log.ReleasedEnd(released)) {
		return isr.Trim{}, kafka.ErrPolicyViolation
	}
	going := p.beforeRemoval(before, true)
	if err := p.log.SetStart(before); err != nil {
		return isr.Trim{}, kafka.ErrKafkaStorageError
	}
	p.afterRemoval(going)
	var a after
	p.mu.Lock()
	defer p.release(&a)
	if p.mu.role != leads {
		return isr.Trim{}, kafka.ErrNotLeaderOrFollower
	}
	a.wake = p.mu.fetchers.TakeAll(a.wake) // the followers hear of it at once
	return p.mu.lead.Trimmed(before), kafka.ErrNone
}

// followStart moves a follower's log start up to its leader's, as far as its own log reaches.
func (p *Partition) followStart(r Replicated) error {
	start := min(r.LogStart, r.HighWatermark, p.log.End())
	if start <= p.log.Start() {
		return nil
	}
	if p.isListenedTo() { // it may be the leader when a share group next looks
		p.log.Hollows().BeforeRemoval(start)
	}
	return p.log.SetStart(start)
}
