package partition

import (
	"math"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

// Mirror is the handle through which a link copies a source cluster's records into a partition during one leader
// epoch. A promotion bumps the epoch, so that a stale handle cannot touch producers' records. Its methods are safe
// for concurrent use.
type Mirror struct {
	p     *Partition
	epoch kafka.LeaderEpoch
}

// Mirror returns the handle for copying a source cluster's records into the partition in the given leader epoch. It
// does not allocate.
func (p *Partition) Mirror(epoch kafka.LeaderEpoch) Mirror { return Mirror{p, epoch} }

func (m Mirror) leadsLocked() bool {
	p := m.p
	return p.mu.role == leads && p.mu.epoch == m.epoch && p.mu.term.IsMirror && !p.Name().IsDeleted()
}

// Leads reports whether this replica leads the partition in the handle's epoch, and the topic is still a mirror.
func (m Mirror) Leads() bool {
	m.p.mu.Lock()
	defer m.p.mu.Unlock()
	return m.leadsLocked()
}

// Admits returns the error with which Append would be rejected now. The code is ErrNone if it would be accepted.
func (m Mirror) Admits() AppendResult {
	m.p.mu.Lock()
	defer m.p.mu.Unlock()
	return m.admitLocked()
}

func (m Mirror) admitLocked() AppendResult {
	if !m.leadsLocked() {
		return AppendResult{Code: kafka.ErrNotLeaderOrFollower, Message: "the leader epoch has ended"}
	}
	return m.p.checkWritableLocked(false)
}

// Append writes verified, contiguous source batches at the log end and stamps them with the local leader epoch.
// Size, timestamp and key limits do not apply, because the source already accepted the batches. After an error,
// some batches may be in the log. If the result has Waiting set, w is registered and Outcome tells whether the
// batches were committed. Append does not wait for the disk.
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
		n, size := batchesThatFit(headers, p.config.Load().SegmentBytes)
		result = p.storeCopyLocked(batches[:size], headers[:n], p.outward.appendTime(at))
		batches, headers = batches[size:], headers[n:]
	}
	p.appendedLocked(at, &a)
	if result.Code == kafka.ErrNone {
		result.Receipt = Receipt{Epoch: m.epoch, Base: base, End: p.log.End()}
		result.Waiting = p.parkLocked(p.log.End(), &AppendRequest{Wait: WaitISR, Waiter: w})
	}
	return result
}

// batchesThatFit returns the number and total size of the leading batches that fit in one segment. It always
// includes the first batch.
func batchesThatFit(headers []record.Header, segmentBytes int64) (n, size int) {
	for n < len(headers) {
		h := &headers[n]
		if n > 0 && (int64(size+h.Size()) > segmentBytes || h.End()-headers[0].BaseOffset > math.MaxInt32) {
			break
		}
		n, size = n+1, size+h.Size()
	}
	return n, size
}

// storeCopyLocked appends batches that already have their offsets assigned, and stamps them with the current leader
// epoch.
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
	// Followers fetch these batches, because no producer benefits from the lower latency of a push.
	return AppendResult{}
}

// Trim raises the mirror's log start offset towards the source's (`before`), but not beyond the high watermark or
// the offset that the groups in retention.groups have released. `confirmed` proves that retention is not suspended
// for the topic. Trim blocks on disk I/O.
func (m Mirror) Trim(confirmed permit.Confirmed, before kafka.Offset, released permit.Released) kafka.ErrorCode {
	if _, err := confirmed.Time(); err != nil {
		return kafka.ErrPolicyViolation
	}
	m.p.takeTurn() // Holding the turn lock keeps the leader epoch from changing.
	defer m.p.endTurn()
	if !m.Leads() {
		return kafka.ErrNotLeaderOrFollower
	}
	o := m.p.Offsets()
	if before = min(before, o.HighWatermark, m.p.releasedEnd(released)); before <= o.LogStart {
		return kafka.ErrNone
	}
	_, code := m.p.trim(before, released)
	return code
}

// padPromotedLocked pads the log of a promoted mirror with filler batches, up to the first offset that producers and
// coordinators may use. The result has an error code if that fails.
func (p *Partition) padPromotedLocked(a *after) AppendResult {
	if t := p.mu.term; t.IsMirror || p.mu.role != leads || p.mu.failed != nil || p.log.End() >= t.FirstOwn {
		return AppendResult{}
	}
	at := p.clock.Now()
	defer p.appendedLocked(at, a)
	for end := p.log.End(); end < p.mu.term.FirstOwn; end = p.log.End() {
		filler, h := record.Filler(nil, end, p.mu.term.FirstOwn)
		if refusal := p.storeCopyLocked(filler, []record.Header{h}, p.outward.appendTime(at)); refusal.Code != kafka.ErrNone {
			return refusal
		}
	}
	return AppendResult{}
}

// IsMirror reports whether this replica leads a partition of a read-only mirror topic.
func (p *Partition) IsMirror() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.term.IsMirror
}

// IsClosed reports whether this replica leads a partition whose topic rejects writes because of a failback.
func (p *Partition) IsClosed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.term.IsClosed
}

// sourcePolicy tracks how far a replica of a mirror topic may be compacted. The source topic may have switched to
// cleanup.policy=delete, after which it keeps every new record. A record may therefore be compacted only once the
// source's settings have been read after the record arrived.
type sourcePolicy struct {
	confirmed, seen kafka.Offset
	seenAt          kafka.Timestamp
}

// clockSkewMillis is the assumed maximum difference between two brokers' views of the cluster time.
const clockSkewMillis = 2000

func (s *sourcePolicy) confirmedEnd() kafka.Offset {
	if s == nil {
		return 0
	}
	return s.confirmed
}

// NotePolicyRead tells a mirror's replica that its current settings come from a read of the source that began at
// `readAt`. Both arguments are in cluster time. It reports whether more records may now be compacted.
func (p *Partition) NotePolicyRead(readAt, now kafka.Timestamp) (more bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.policy == nil {
		p.mu.policy = &sourcePolicy{}
	}
	s := p.mu.policy
	if readAt > s.seenAt+clockSkewMillis {
		more, s.confirmed = s.seen > s.confirmed, s.seen
	}
	if s.confirmed == s.seen {
		s.seen, s.seenAt = p.offsetsLocked().HighWatermark, now
	}
	return more
}
