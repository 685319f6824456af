package partition

import (
	"math"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

// Mirror is a partition as the link uses it that copies into it, in one leader epoch. A promotion begins another, so that
// nothing of the link reaches a producer's records. Its methods are safe for concurrent use.
type Mirror struct {
	p     *Partition
	epoch kafka.LeaderEpoch
}

// Mirror costs nothing.
func (p *Partition) Mirror(epoch kafka.LeaderEpoch) Mirror { return Mirror{p, epoch} }

// MirrorRefusal is why clients cannot change the records of a mirror.
const MirrorRefusal = "the topic is a mirror, and only its link writes to it; use the source, or run holdfast mirror promote. " +
	"If it is being restored, holdfast archive status shows how far that has come"

var closedRefusal = AppendResult{Code: kafka.ErrPolicyViolation,
	Message: "the topic is closed here by holdfast mirror move-back; write to the old cluster when that has ended"}

func (m Mirror) leadsLocked() bool {
	p := m.p
	return p.mu.role == leads && p.mu.epoch == m.epoch && p.mu.term.IsMirror && !p.Name().IsDeleted()
}

// Leads reports whether this replica leads a mirror in the epoch.
func (m Mirror) Leads() bool {
	m.p.mu.Lock()
	defer m.p.mu.Unlock()
	return m.leadsLocked()
}

// Admits says how an append would be refused now; its code is ErrNone if it would not.
func (m Mirror) Admits() AppendResult {
	m.p.mu.Lock()
	defer m.p.mu.Unlock()
	return m.admitLocked()
}

func (m Mirror) admitLocked() AppendResult {
	if !m.leadsLocked() {
		return AppendResult{Code: kafka.ErrNotLeaderOrFollower, Message: "the leader epoch has ended"}
	}
	refusal, _ := m.p.admitLocked(true, false)
	return refusal
}

// Append writes verified batches that follow each other from the end of the log on, and gives them the epoch. No limit
// on their size, times or keys applies: the source has accepted them. After a refusal, some may be in the log. The waiter is
// registered if the result says so, and Outcome then says whether they are committed. It does not wait for the disk.
func (m Mirror) Append(batches []byte, headers []record.Header, w *purgatory.Waiter) AppendResult {
	p, at := m.p, m.p.clock.Now()
	var a after
	p.mu.Lock()
	defer p.release(&a)
	result, base := m.admitLocked(), p.log.End()
	switch {
	case result.Code != kafka.ErrNone:
		return result
	case headers[0].BaseOffset != base:
		return AppendResult{Code: kafka.ErrOffsetOutOfRange, Message: "the copy does not begin where the log ends"}
	}
	for result.Code == kafka.ErrNone && len(headers) > 0 {
		n, size := fitting(headers, p.config.Load().SegmentBytes)
		result = p.storeCopyLocked(batches[:size], headers[:n], p.outward.appendTime(at))
		batches, headers = batches[size:], headers[n:]
	}
	p.appendedLocked(at, &a)
	if result.Code == kafka.ErrNone {
		result.Receipt = Receipt{Epoch: m.epoch, Base: base, End: p.log.End()}
		result.Waiting = p.parkLocked(p.log.End(), AppendRequest{Wait: WaitISR, Waiter: w})
	}
	return result
}

// fitting is how many of the first batches go into one segment, and their bytes. It is at least one.
func fitting(headers []record.Header, segmentBytes int64) (n, size int) {
	for n < len(headers) {
		h := &headers[n]
		if n > 0 && (int64(size+h.Size()) > segmentBytes || h.End()-headers[0].BaseOffset > math.MaxInt32) {
			break
		}
		n, size = n+1, size+h.Size()
	}
	return n, size
}

// storeCopyLocked writes batches that have their offsets already.
func (p *Partition) storeCopyLocked(batches []byte, headers []record.Header, now kafka.Timestamp) AppendResult {
	records, at := int64(0), 0
	for i := range headers {
		h := &headers[i]
		h.LeaderEpoch = p.mu.epoch
		record.SetBase(batches[at:], h.BaseOffset, h.LeaderEpoch)
		records, at = records+int64(h.Count), at+h.Size()
	}
	span, err := p.log.AppendReplica(batches, headers, now, log.Dates{})
	if err != nil {
		return p.appendFailedLocked(err)
	}
	if refusal := p.submitLocked(span, batches, false); refusal.Code != kafka.ErrNone {
		return refusal
	}
	p.countIn(records, span.Length)
	Pushes{p}.appendedLocked(span, batches, true) // nobody waits for the microseconds that a push saves
	return AppendResult{}
}

// Trim raises the log start towards that of the source: as far as is committed, and as named groups have released.
// The confirmation says that the topic is not held. It waits for the disk.
func (m Mirror) Trim(confirmed permit.Confirmed, before kafka.Offset, released permit.Released) kafka.ErrorCode {
	if _, err := confirmed.Time(); err != nil {
		return kafka.ErrPolicyViolation
	}
	m.p.takeTurn() // the epoch cannot end meanwhile
	defer m.p.endTurn()
	if !m.Leads() {
		return kafka.ErrNotLeaderOrFollower
	}
	o := m.p.snapshot()
	if before = min(before, o.HighWatermark, m.p.log.ReleasedEnd(released)); before <= o.LogStart {
		return kafka.ErrNone
	}
	_, code := m.p.trim(before, released)
	return code
}

// admitOthersLocked answers whether anybody but a link may take an offset. After a promotion it first fills the log up to
// where the source had ended.
func (p *Partition) admitOthersLocked(a *after) (AppendResult, bool) {
	if p.mu.term.IsMirror && p.mu.suspended { // it may have missed the promotion
		return AppendResult{Code: kafka.ErrNotLeaderOrFollower}, false
	}
	if p.mu.term.IsMirror {
		return AppendResult{Code: kafka.ErrPolicyViolation, Message: MirrorRefusal}, false
	}
	if p.mu.role != leads || p.mu.failed != nil || p.log.End() >= p.mu.term.FirstOwn {
		return AppendResult{}, true
	}
	at := p.clock.Now()
	defer p.appendedLocked(at, a)
	for end := p.log.End(); end < p.mu.term.FirstOwn; end = p.log.End() {
		filler, h := record.Filler(nil, end, p.mu.term.FirstOwn)
		if refusal := p.storeCopyLocked(filler, []record.Header{h}, p.outward.appendTime(at)); refusal.Code != kafka.ErrNone {
			return refusal, false
		}
	}
	return AppendResult{}, true
}

// IsMirror reports whether this replica leads a partition that only its link writes to.
func (p *Partition) IsMirror() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.term.IsMirror
}

// IsClosed reports whether this replica leads a partition whose topic is closed for a way back.
func (p *Partition) IsClosed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.term.IsClosed
}

// sourcePolicy is how far a replica of a mirror may be compacted. The source may have changed to cleanup.policy=delete, and
// then keeps every record that it has taken since. So records count once its settings were read after they had arrived.
type sourcePolicy struct {
	confirmed, seen kafka.Offset
	seenAt          kafka.Timestamp
}

// stampsApart is by how many milliseconds the cluster's time may differ on two brokers.
const stampsApart = 2000

func (s *sourcePolicy) confirmedEnd() kafka.Offset {
	if s == nil {
		return 0
	}
	return s.confirmed
}

// NotePolicyRead tells a replica of a mirror when the reading of the settings began that it goes by. Both times are the cluster's.
// It reports whether more may be compacted now.
func (p *Partition) NotePolicyRead(readAt, now kafka.Timestamp) (more bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.policy == nil {
		p.mu.policy = &sourcePolicy{}
	}
	s := p.mu.policy
	if readAt > s.seenAt+stampsApart {
		more, s.confirmed = s.seen > s.confirmed, s.seen
	}
	if s.confirmed == s.seen {
		s.seen, s.seenAt = p.offsetsLocked().HighWatermark, now
	}
	return more
}
