package partition

import (
	"errors"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/groupretention"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/producer"
)

// AppendRequest is one batch for one partition.
type AppendRequest struct {
	// Records is one encoded batch. Append writes offsets and the leader epoch
	// into it; the caller may reuse it as soon as Append has returned.
	Records []byte
	// Asked is the acks value that the client sent: 0, 1 or -1. It is counted;
	// what it means is Policy's matter.
	Asked int16
	// Own says that the batch is the broker's own: the limits on what clients may
	// write, of its size and of its records' times, do not count for it. It is
	// written in the leader epoch Epoch or not at all: what the broker has decided in
	// an older one may be overtaken.
	Own   bool
	Epoch kafka.LeaderEpoch
	// At is the offset that the batch has to get, or it is refused with ErrOffsetOutOfRange; nil: any.
	At *kafka.Offset
	// Later says that the caller has the flush round begun that makes the batch durable.
	Later bool
	// First says that nothing of the producer for this partition is under way before the
	// batch: it may begin with any sequence if the producer is older than the topic, or if
	// compaction may have removed the batches before it.
	First bool
	// Behind says that an earlier batch of the producer was refused and will come again. This one is
	// not taken on trust, even where the partition may have forgotten the producer.
	Behind bool
	// Owner is who writes, where a producer's epoch belongs to somebody; else the zero one.
	Owner producer.Owner
	// Claim is set for a transactional batch, and for no other: see Transactions.Begin. Such a batch has no owner and waits
	// for the whole ISR. If it is the broker's own, Transactions.Admit has the last word, and its sequence does not count.
	Claim *producer.Verification
	// Reserve says that the batch ends a transaction, and may use half of the disk's reserve.
	Reserve bool
	// Wait says what the acknowledgement stands for.
	Wait Wait
	// Waiter is told when the outcome is known; nil when nobody waits. It is
	// registered only when the result says Waiting.
	Waiter *purgatory.Waiter
	// StoreDeadline is until when a retry may wait for the download of the evicted batch that it is compared with.
	StoreDeadline time.Time

	twin storedDuplicate // the stored batch with the same numbers, once it was compared
}

// Wait is what an acknowledgement stands for.
type Wait uint8

// The kinds of acknowledgement.
const (
	WaitNone  Wait = iota // none is sent
	WaitLocal             // this replica has it on stable storage (acks=1, acks.policy=allow)
	WaitISR               // every in-sync replica has it on stable storage
)

// AppendResult is what Append did.
type AppendResult struct {
	// Code is ErrNone when the batch is in the log (or was there already).
	Code kafka.ErrorCode
	// Message and Records explain a refusal (KIP-467).
	Message string
	Records []record.RecordError
	Receipt Receipt
	// Origin is the batch's producer and sequence.
	Origin producer.Origin
	// AppendTime is the broker's time in topics with LogAppendTime.
	AppendTime kafka.Timestamp
	LogStart   kafka.Offset
	// Waiting: the waiter was registered; ask Outcome when it completes.
	Waiting bool

	compare *storedDuplicate // set: nothing is decided, and the batch has to be compared with this one first
}

// Receipt names an append by leader epoch and offsets [Base, End).
type Receipt struct {
	Epoch     kafka.LeaderEpoch
	Base, End kafka.Offset
}

// Append validates one batch, writes it to the log and hands it to the next
// flush round. It does not wait for the disk.
func (p *Partition) Append(r AppendRequest) AppendResult {
	p.count(r.Asked)
	p.flow.appends.Add(1)
	result := p.append(r)
	if result.Code != kafka.ErrNone {
		p.flow.refused.Add(1)
	}
	return result
}

func (p *Partition) append(r AppendRequest) AppendResult {
	c, at := p.config.Load(), p.clock.Now()
	now := p.outward.appendTime(at)
	rules := p.rules(c, p.outward.rulesTime(at))
	if r.Own {
		rules.MaxBytes, rules.BeforeMax, rules.AfterMax = 0, record.NoBound, record.NoBound
	}
	if r.Claim != nil {
		rules.Transactional, r.Owner, r.Wait = true, producer.Owner{}, WaitISR
	}
	sums := p.log.Sum(r.Records)
	header, err := record.ValidateSummed(r.Records, sums.Batch, rules)
	if err != nil {
		return refuse(err)
	}
	if c.CompressionType != config.CompressionProducer {
		// Rare: the topic demands its own codec.
		target := record.Compression{Codec: record.Codec(c.CompressionType), Level: c.CompressionLevel}
		if r.Records, header, err = record.Recompress(r.Records, header, target, rules); err != nil {
			return refuse(err)
		}
		sums = log.Sums{}
	}
	for {
		var a after
		p.mu.Lock()
		result, admitted := p.admitNonMirrorLocked(&a)
		if admitted {
			result = p.appendLocked(r, c, header, sums, now)
		}
		if result.compare != nil {
			p.release(&a)
			r.twin = *result.compare
			r.twin.match = p.compareDuplicate(r.twin, &r, rules)
			continue
		}
		if result.Code == kafka.ErrNone {
			p.appendedLocked(at, &a)
		}
		p.release(&a)
		return result
	}
}

// appendedLocked tells the leader's rules and the followers that the log is longer.
func (p *Partition) appendedLocked(at time.Time, a *after) {
	p.applyLocked(p.mu.lead.Appended(p.log.End(), at), a)
	if p.mu.fetchers.Len() > 0 {
		a.wake = p.mu.fetchers.TakeAll(a.wake)
	}
}

func (p *Partition) appendLocked(r AppendRequest, c *config.Topic, h record.Header, sums log.Sums, now kafka.Timestamp) AppendResult {
	if p.Name().IsDeleted() { // since the request has found it
		return AppendResult{Code: kafka.ErrNotLeaderOrFollower, Message: "the topic is deleted"}
	}
	r.Wait = p.effectiveWaitLocked(r.Wait)
	if refusal, ok := p.admitLocked(r.Wait == WaitISR, r.Reserve); !ok {
		return refusal
	}
	if r.Own && r.Epoch != p.mu.lead.Epoch() {
		return AppendResult{Code: kafka.ErrNotLeaderOrFollower, Message: "the leader epoch has ended"}
	}
	if r.Claim != nil && p.mu.term.IsClosed {
		return closedRefusal
	}
	if r.At != nil && *r.At != p.log.End() {
		return AppendResult{Code: kafka.ErrOffsetOutOfRange, Message: "the log has grown"}
	}
	if r.Claim != nil {
		return Transactions{p}.appendLocked(r, c, h, sums, now)
	}
	producers := p.producersLocked()
	verdict, err := checkSequence(producers, h, &r, p.oldProducers, p.log.CompactionState().SupersedeEnd)
	switch {
	case verdict.Duplicate:
		return p.duplicateLocked(r, c, h, verdict)
	case p.mu.term.IsClosed: // after the duplicates: who is refused a batch that is stored would write it again at the source
		return closedRefusal
	case !producers.Admits(h, r.Owner):
		return p.refuseProducer("somebody else writes with this producer id and epoch")
	case isEpochInUse(h, err) && !ownerKnown(producers, h, r.Owner):
		return p.refuseProducer("somebody has begun this epoch of the producer id")
	case err != nil:
		return refuse(err)
	}
	if p.faulty != nil {
		if result, done := p.appendFaultyLocked(r, h, now); done {
			return result
		}
	}
	result := p.storeLocked(&r, h, sums, now)
	if result.Code == kafka.ErrNone {
		producers.Own(h, r.Owner)
	}
	return result
}

// storeLocked writes a batch that has passed every check.
func (p *Partition) storeLocked(r *AppendRequest, h record.Header, sums log.Sums, now kafka.Timestamp) AppendResult {
	result := AppendResult{AppendTime: kafka.NoTimestamp, LogStart: p.logStart(), Origin: producer.OriginOf(h)}
	base, epoch := p.log.End(), p.mu.lead.Epoch()
	record.SetBase(r.Records, base, epoch)
	h.BaseOffset, h.LeaderEpoch = base, epoch
	if h.Attributes.LogAppendTime() {
		result.AppendTime = h.MaxTimestamp
	}
	span, err := p.log.AppendSummed(r.Records, []record.Header{h}, now, sums)
	if err != nil {
		return p.appendFailedLocked(err)
	}
	if refusal := p.submitLocked(span, r.Records, r.Later); refusal.Code != kafka.ErrNone {
		return refusal
	}
	p.countIn(int64(h.Count), span.Length)
	Pushes{p}.appendedLocked(span, r.Records)
	result.Receipt = Receipt{Epoch: epoch, Base: span.Base, End: span.End}
	result.Waiting = p.parkLocked(span.End, *r)
	return result
}

// submitLocked has what was appended made durable. later is AppendRequest.Later.
func (p *Partition) submitLocked(span log.Span, data []byte, later bool) AppendResult {
	switch {
	case p.pageCache(p.config.Load()): // as it is under the lock: whoever changes it covers what was before
		if err := p.log.WriteOut(); err != nil { // the setting may have changed just now, and no journal has it
			p.failLocked(err)
			return AppendResult{Code: kafka.ErrKafkaStorageError, Message: err.Error()}
		}
		p.storage.Spend(span.Length)
	case later:
		p.storage.Add(p, p.log, span, data, p.mu.lead.HighWatermark())
	default:
		p.storage.Submit(p, p.log, span, data, p.mu.lead.HighWatermark())
	}
	return AppendResult{}
}

// Admits says how an append that waits for every in-sync replica would be refused
// now, whatever it is; ErrNone when it would not. The next one may fare otherwise.
func (p *Partition) Admits() kafka.ErrorCode {
	p.mu.Lock()
	defer p.mu.Unlock()
	refusal, ok := p.admitLocked(true, false)
	if ok {
		return kafka.ErrNone
	}
	return refusal.Code
}

// admitLocked answers whether an append may happen at all. reserve is AppendRequest.Reserve.
func (p *Partition) admitLocked(needISR, reserve bool) (AppendResult, bool) {
	switch err := p.storage.Err(); {
	case p.mu.role != leads || p.mu.suspended: // first: who may be replaced says nothing, failed or not
		return AppendResult{Code: kafka.ErrNotLeaderOrFollower}, false
	case p.mu.failed != nil:
		return AppendResult{Code: kafka.ErrKafkaStorageError, Message: p.mu.failed.Error()}, false
	case err != nil:
		// A partition in page-cache mode submits nothing and hears of no failure.
		return AppendResult{Code: kafka.ErrKafkaStorageError, Message: err.Error()}, false
	case p.log.End() < p.Tier().Evictable: // The store has records at the next offsets; see Tiered.BeginAt.
		return AppendResult{Code: kafka.ErrNotLeaderOrFollower}, false
	case needISR && !p.mu.lead.CanAppend():
		return AppendResult{Code: kafka.ErrNotEnoughReplicas, Message: "fewer in-sync replicas than min.insync.replicas"}, false
	case p.storage.Full() && (!reserve || !datadir.HasRoomToEnd(p.storage)):
		// Every client retries this code; Kafka's own answer to a full disk is
		// to take the directory offline (docs/guide/differences.md).
		return AppendResult{Code: kafka.ErrNotEnoughReplicas, Message: "the broker's disk has less free space than its reserve; writes are accepted again when there is more"}, false
	case !reserve && (diskReserve{p}).refusesPlainLocked(needISR):
		return AppendResult{Code: kafka.ErrNotEnoughReplicas,
			Message: "fewer in-sync replicas than min.insync.replicas have disk space; writes are accepted again when there is more"}, false
	}
	if group := p.refusesForLocked(); group != "" && !reserve {
		return AppendResult{Code: kafka.ErrNotEnoughReplicas, Message: groupretention.Refusal(group)}, false
	}
	return AppendResult{}, true
}

func (p *Partition) appendFailedLocked(err error) AppendResult {
	if errors.Is(err, log.ErrNoSpace) {
		return AppendResult{Code: kafka.ErrNotEnoughReplicas, Message: "the broker's disk is full; writes are accepted again when there is space"}
	}
	if errors.Is(err, log.ErrTooLarge) {
		return AppendResult{Code: kafka.ErrRecordListTooLarge, Message: err.Error()}
	}
	p.mu.failed = err
	return AppendResult{Code: kafka.ErrKafkaStorageError, Message: err.Error()}
}

// parkLocked registers the request's waiter unless everything below end is safe
// already.
func (p *Partition) parkLocked(end kafka.Offset, r AppendRequest) bool {
	if r.Wait == WaitLocal {
		p.mu.weakEnd = max(p.mu.weakEnd, end)
	}
	switch {
	case r.Waiter == nil || r.Wait == WaitNone || p.planted.AckEarly && !r.Own:
		return false
	case r.Wait == WaitLocal && p.pageCache(p.config.Load()):
		return false // no flush of its own will ever tell
	case r.Wait == WaitLocal && p.mu.durable < end:
		p.mu.locals.add(end, r.Waiter)
		return true
	case r.Wait == WaitISR && p.mu.lead.HighWatermark() < end:
		p.mu.commits.add(end, r.Waiter)
		return true
	}
	return false
}

// Outcome says what became of an append that waited: ErrNone when it is safe in
// the sense of wait, in the epoch it was appended in; otherwise a retriable code.
func (p *Partition) Outcome(r Receipt, wait Wait) kafka.ErrorCode {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.effectiveWaitLocked(wait) == WaitLocal && p.mu.role == leads && p.mu.lead.Epoch() == r.Epoch && p.mu.durable >= r.End:
		return kafka.ErrNone
	case p.mu.role == leads && p.mu.lead.Epoch() == r.Epoch && p.mu.lead.HighWatermark() >= r.End:
		return kafka.ErrNone
	case p.mu.failed != nil:
		return kafka.ErrKafkaStorageError
	case p.mu.role != leads || p.mu.suspended || p.mu.lead.Epoch() != r.Epoch || p.Name().IsDeleted():
		return kafka.ErrNotLeaderOrFollower
	case !p.mu.lead.CanAppend():
		return kafka.ErrNotEnoughReplicasAfterAppend
	}
	return kafka.ErrRequestTimedOut
}

func (p *Partition) rules(c *config.Topic, now kafka.Timestamp) record.Rules {
	return record.Rules{MaxBytes: c.MaxMessageBytes, Compacted: c.Compact, LogAppendTime: c.LogAppendTime,
		Now: now, BeforeMax: c.TimestampBeforeMax, AfterMax: c.TimestampAfterMax}
}

func (p *Partition) count(acks int16) {
	switch acks {
	case 0:
		p.weak.zero.Add(1)
	case 1:
		p.weak.one.Add(1)
	}
}

// refuse turns a validation error into a result.
func refuse(err error) AppendResult {
	var code kafka.ErrorCode
	if rejection, ok := errors.AsType[*record.Rejection](err); ok {
		return AppendResult{Code: rejection.Code, Message: rejection.Message, Records: rejection.Records}
	}
	if errors.As(err, &code) {
		return AppendResult{Code: code}
	}
	return AppendResult{Code: kafka.ErrUnknownServerError, Message: err.Error()}
}

// countIn notes what a leader has appended.
func (p *Partition) countIn(records, bytes int64) {
	p.flow.records.Add(records)
	p.flow.in.Add(bytes)
	p.outward.totals.appended(p, records, bytes)
}
