package partition

// The path of a batch has three parts. serving/api/produce_batch.go supplies the facts about the request, producer.Decide
// (storage/producer/decide.go) decides, and this file supplies the facts about the partition and acts on the decision.

import (
	"errors"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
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

	// Owner is the user who sent the batch, if producer epochs belong to users.
	Owner producer.Owner
	// Claim is set for a transactional batch, and for no other: see Transactions.Begin. Such a batch has no owner, and waits
	// for the whole ISR.
	Claim *producer.Verification
	// Internal is set if the broker itself writes the batch. The topic's limits on sizes and timestamps then do not apply.
	Internal *producer.Internal
	// Earlier describes the producer's earlier batches on the connection. Connection is needed if it says NotLookedUp.
	Earlier    producer.Earlier
	Connection Connection
	// Validator is set if the batch needs registered schema ids.
	Validator SchemaValidator
	// StoreDeadline is until when a retry may wait for the download of the evicted batch that it is compared with.
	StoreDeadline time.Time

	// Asked is the acks value that the client sent: 0, 1 or -1. It is only counted.
	Asked int16
	// Wait says what the acknowledgement stands for.
	Wait Wait
	// Waiter is told when the outcome is known; nil when nobody waits. It is
	// registered only when the result says Waiting.
	Waiter *purgatory.Waiter
	// CallerFlushes is true if the caller starts the flush round that makes the batch durable, so that batches can share one.
	CallerFlushes bool
	// CallerPushes is true if Append itself should write the batch to the followers whose streams are idle. It never waits for them.
	CallerPushes bool
}

// Connection is the client connection on which a batch has arrived.
type Connection interface {
	// LookUpEarlier describes the batches that the producer has sent to the partition before the batch `next`. The result does
	// not say NotLookedUp. The partition's lock is not held.
	LookUpEarlier(to *Partition, next producer.Origin) producer.Earlier
}

// SchemaValidator validates the schema ids of a client's batch.
type SchemaValidator interface {
	// ValidateSchemaIDs returns nil if a well-formed batch has the ids that the partition's topic demands. It may wait for the
	// schema registry. The partition's lock is not held.
	ValidateSchemaIDs(to *Partition, batch []byte) *record.Rejection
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
	// IsHeldBack is true if the batch is refused only because of an earlier batch of its connection.
	IsHeldBack bool
	// IsAboutRecords is true if the batch is refused for its bytes or its schema ids, and not for the state of the partition.
	IsAboutRecords bool
	// Waiting: the waiter was registered; ask Outcome when it completes.
	Waiting bool
	// Message and Records explain a refusal (KIP-467).
	Message string
	Records []record.RecordError
	Receipt Receipt
	// Origin is the batch's producer and sequence.
	Origin producer.Origin
	// AppendTime is the broker's time in topics with LogAppendTime.
	AppendTime kafka.Timestamp
	// LogStart is also set with UNKNOWN_PRODUCER_ID. Clients need it before they continue with a new producer id or epoch.
	LogStart kafka.Offset

	held []Pusher // held has the streams that Append releases after the partition's lock.
}

// IsPushedAlone reports whether Append has pushed the batch itself, on a stream that carried nothing else.
func (r *AppendResult) IsPushedAlone() bool { return len(r.held) > 0 }

// Receipt names an append by leader epoch and offsets [Base, End).
type Receipt struct {
	Epoch     kafka.LeaderEpoch
	Base, End kafka.Offset
}

// Append validates one batch, and does what producer.Decide says: it writes the batch to the log and hands it to the next
// flush round, acknowledges it as a retry, or refuses it. It waits for the disk or the object store only to compare a retry,
// and for the schema registry only through r.Validator.
func (p *Partition) Append(r AppendRequest) AppendResult {
	p.count(r.Asked)
	p.flow.appends.Add(1)
	if r.Claim != nil {
		r.Owner, r.Wait = producer.Owner{}, WaitISR
	}
	c, at := p.config.Load(), p.clock.Now()
	rules := validationRules(c, &r, p.outward.rulesTime(at))
	b := producer.Batch{Records: r.Records, Owner: r.Owner, Claim: r.Claim, Internal: r.Internal, Earlier: r.Earlier}
	b.SchemaIDs.IsUnchecked = r.Validator != nil
	sums := p.validate(&b, c, rules)
	for {
		var a after
		facts := producer.Partition{HasLogAppendTime: c.LogAppendTime}
		p.mu.Lock()
		d := p.decideLocked(&facts, &r, &b, &a)
		var result AppendResult
		switch d.Action {
		case producer.CompareWithLog, producer.CompareWithStore:
			b.Comparison = producer.Comparison{Epoch: p.mu.epoch, Base: d.Original.Base}
			p.release(&a)
			if d.Action == producer.CompareWithLog {
				b.Comparison.Match = p.compareWithLog(d.Original, &b, rules)
			} else {
				b.Comparison.Match = p.compareWithStore(d.Original, b.Records, rules, r.StoreDeadline)
			}
			continue
		case producer.LookUpUnanswered:
			p.release(&a)
			b.Earlier = r.Connection.LookUpEarlier(p, producer.OriginOf(b.Header))
			continue
		case producer.ValidateSchemaIDs:
			p.release(&a)
			b.SchemaIDs = producer.SchemaIDs{Rejection: r.Validator.ValidateSchemaIDs(p, r.Records)}
			continue
		case producer.Append:
			result = p.acceptLocked(&r, &b, sums, p.outward.appendTime(at))
		case producer.AcknowledgeRetry:
			result = p.acknowledgeRetryLocked(&r, &b, d.Original, c)
		case producer.Refuse:
			result = p.refuseLocked(&b, &d)
		}
		if result.Code == kafka.ErrNone {
			result.LogStart = facts.LogStart
			p.appendedLocked(at, &a)
		} else {
			p.flow.refused.Add(1)
		}
		p.release(&a)
		if facts.AwaitsRepair {
			p.askForRepair()
		}
		for _, to := range result.held {
			to.Release()
		}
		return result
	}
}

// validationRules returns what the topic demands of the batch's size, keys and timestamps.
func validationRules(c *config.Topic, r *AppendRequest, now kafka.Timestamp) record.Rules {
	rules := record.Rules{MaxBytes: c.MaxMessageBytes, Compacted: c.Compact, LogAppendTime: c.LogAppendTime,
		Now: now, BeforeMax: c.TimestampBeforeMax, AfterMax: c.TimestampAfterMax, Transactional: r.Claim != nil}
	if r.Internal != nil {
		rules.MaxBytes, rules.BeforeMax, rules.AfterMax = 0, record.NoBound, record.NoBound
	}
	return rules
}

// validate verifies the batch's checksum and structure, and converts it to the topic's codec and append time. It sets
// b.Header or b.Invalid, and returns the checksums that the log need not compute again.
func (p *Partition) validate(b *producer.Batch, c *config.Topic, rules record.Rules) log.Sums {
	sums := p.log.Sum(b.Records, 0)
	var err error
	b.Header, err = record.ValidateSummed(b.Records, sums.Batch, rules)
	if err == nil && c.CompressionType != config.CompressionProducer {
		target := record.Compression{Codec: record.Codec(c.CompressionType), Level: c.CompressionLevel}
		b.Records, b.Header, err = record.Recompress(b.Records, b.Header, target, rules)
		sums = log.Sums{}
	}
	if err != nil {
		b.Invalid = rejectionOf(err)
	}
	return sums
}

func rejectionOf(err error) *record.Rejection {
	if rejection, ok := errors.AsType[*record.Rejection](err); ok {
		return rejection
	}
	if code, ok := errors.AsType[kafka.ErrorCode](err); ok {
		return &record.Rejection{Code: code}
	}
	return &record.Rejection{Code: kafka.ErrUnknownServerError, Message: err.Error()}
}

// decideLocked collects the facts, and asks producer.Decide. The log of a promoted mirror is padded first.
func (p *Partition) decideLocked(facts *producer.Partition, r *AppendRequest, b *producer.Batch, a *after) producer.Decision {
	if p.mu.term.FirstOwn > 0 && b.Invalid == nil {
		if failed := p.padPromotedLocked(a); failed.Code != kafka.ErrNone {
			return producer.Decision{Action: producer.Refuse, Code: failed.Code, Message: failed.Message}
		}
	}
	r.Wait = p.effectiveWaitLocked(r.Wait)
	b.WaitsForISR = r.Wait == WaitISR
	p.collectFactsLocked(facts)
	if facts.IsLeader && b.Claim != nil {
		facts.Txns, facts.Table = p.Transactions().termLocked()
	}
	return producer.Decide(facts, b)
}

// collectFactsLocked fills in the facts about the partition that do not depend on the batch.
func (p *Partition) collectFactsLocked(f *producer.Partition) {
	f.IsMirror, f.IsSuspended, f.IsDeleted = p.mu.term.IsMirror, p.mu.suspended, p.Name().IsDeleted()
	if f.IsLeader = p.mu.role == leads && !p.mu.suspended; !f.IsLeader {
		return // A follower may be truncating its log without the lock.
	}
	f.Epoch, f.IsClosed, f.IsBelowMinISR = p.mu.epoch, p.mu.term.IsClosed, !p.mu.lead.CanAppend()
	if f.Failure = p.mu.failed; f.Failure == nil {
		f.Failure = p.storage.Err() // A partition in page-cache mode submits nothing, and so hears of no failure.
	}
	f.IsDiskFull = p.storage.Full()
	f.IsReserveSpent = f.IsDiskFull && !datadir.HasRoomToEnd(p.storage)
	f.NeedsFullFollower = diskReserve{p}.isNeededLocked()
	f.RetentionRefusal = p.retentionRefusalLocked().Message()
	f.AwaitsRepair = p.awaitsRepairLocked()
	f.LocalStart, f.End = p.log.Start(), p.log.End()
	tier := p.Tier() // Read after the local start, because an eviction is allowed by a record that must be seen with it.
	f.LogStart, f.IsBehindStore = tier.logStart(f.LocalStart), f.End < tier.Evictable
	f.CompactedEnd, f.OldProducers, f.Table = p.log.CompactionState().SupersedeEnd, p.oldProducers, p.producersLocked()
}

// Admits says how an append that waits for every in-sync replica would be refused
// now, whatever it is; ErrNone when it would not. The next one may fare otherwise.
func (p *Partition) Admits() kafka.ErrorCode {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.checkWritableLocked(false).Code
}

// checkWritableLocked applies producer.Partition.CheckWritable to a write that waits for the ISR.
func (p *Partition) checkWritableLocked(usesReserve bool) AppendResult {
	var facts producer.Partition
	p.collectFactsLocked(&facts)
	code, message := facts.CheckWritable(true, usesReserve)
	return AppendResult{Code: code, Message: message}
}

// acceptLocked appends a new batch, and remembers its transaction or its owner.
func (p *Partition) acceptLocked(r *AppendRequest, b *producer.Batch, sums log.Sums, now kafka.Timestamp) AppendResult {
	r.Records = b.Records
	if p.faulty != nil && b.Claim == nil {
		if result, done := p.appendFaultyLocked(r.Records, b.Header, now); done {
			return result
		}
	}
	result := p.storeLocked(r, b.Header, sums, now)
	switch {
	case result.Code != kafka.ErrNone:
	case b.Claim != nil:
		term, table := p.Transactions().termLocked()
		term.Joined(table, *b.Claim)
	case b.Owner != producer.Owner{}:
		p.producersLocked().Own(b.Header, b.Owner)
	}
	return result
}

// acknowledgeRetryLocked answers a retry with the offsets of its original. The response waits until those are committed.
func (p *Partition) acknowledgeRetryLocked(r *AppendRequest, b *producer.Batch, o producer.Original, c *config.Topic) AppendResult {
	p.producersLocked().Own(b.Header, b.Owner)
	result := AppendResult{AppendTime: kafka.NoTimestamp, Origin: producer.OriginOf(b.Header),
		Receipt: Receipt{Epoch: p.mu.epoch, Base: o.Base, End: o.Last + 1}}
	if c.LogAppendTime {
		result.AppendTime = o.AppendTime
	}
	result.Waiting = p.parkLocked(result.Receipt.End, r)
	return result
}

// refuseLocked returns the response to a refused batch.
func (p *Partition) refuseLocked(b *producer.Batch, d *producer.Decision) AppendResult {
	if d.IsOvertaken {
		term, table := p.Transactions().termLocked()
		term.MarkOvertaken(table, b.Header.ProducerID)
	}
	result := AppendResult{Code: d.Code, Message: d.Message, IsHeldBack: d.IsHeldBack}
	if d.Rejection != nil {
		result.Records, result.IsAboutRecords = d.Rejection.Records, true
	}
	if d.Code == kafka.ErrUnknownProducerID {
		result.LogStart = p.logStart()
	}
	return result
}

// compareWithLog compares a batch with its original in the local log. It runs without the partition's lock, because the disk
// may be slow, and both batches may need decompression.
func (p *Partition) compareWithLog(o producer.Original, b *producer.Batch, rules record.Rules) producer.Match {
	switch isDoubted := p.Tiered().mayHaveReplaced(o.Base); {
	case isDoubted && o.Base < p.logStart():
		return producer.DeclaredLost
	case isDoubted: // Only the store can tell, even if the log has the rest of the batch.
		return producer.NotInLog
	}
	stored, err := p.readOriginal(o)
	h, _ := record.ParseHeader(stored) // Without a header, h is zero and has no records.
	switch {
	case err != nil && !errors.Is(err, log.ErrOffsetOutOfRange):
	case h.IsGap():
		return producer.DeclaredLost
	case isWhole(h, o) && producer.OriginOf(h) == producer.OriginOf(b.Header):
		var isSame bool
		if isSame, err = record.SameRecords(stored, b.Records, rules); err == nil {
			return matchOf(isSame)
		}
	case p.log.HasGivenUp(o.Base, o.Last+1): // The gap itself is deleted, or the loss has raised the log start.
		return producer.DeclaredLost
	default:
		return producer.NotInLog
	}
	p.tellUnreadable(err)
	return producer.Unreadable
}

// readOriginal returns what the local log has at the original's offsets. It verifies the bytes, so that corruption is not
// mistaken for a different batch.
func (p *Partition) readOriginal(o producer.Original) ([]byte, error) {
	rng, err := p.log.ReadVerified(max(o.Base, p.log.Start()), o.Last+1, 0, true)
	if err != nil {
		return nil, err
	}
	if rng.Source == nil {
		return nil, log.ErrOffsetOutOfRange
	}
	return rng.AppendAndRelease(nil)
}

// compareWithStore compares a batch with its evicted original. A download continues after the deadline, so that the client's
// next attempt finds the original in the cache.
func (p *Partition) compareWithStore(o producer.Original, sent []byte, rules record.Rules, deadline time.Time) producer.Match {
	expired := make(chan struct{})
	timer := p.clock.AfterFunc(deadline.Sub(p.clock.Now()), func() { close(expired) })
	defer timer.Stop()
	stored, err := p.readStoreUntil(expired, o.Base, 1)
	if err != nil {
		return producer.NotDownloaded
	}
	switch h, err := record.ParseHeader(stored); {
	case h.IsGap():
		return producer.DeclaredLost
	case err != nil || !isWhole(h, o):
		return producer.NotInStore
	}
	isSame, err := record.SameRecords(stored, sent, rules)
	if err != nil {
		return producer.Unreadable
	}
	return matchOf(isSame)
}

// isWhole reports whether the stored batch h has the original's offsets, and a record for each of them.
func isWhole(h record.Header, o producer.Original) bool {
	return h.BaseOffset == o.Base && h.BaseOffset+kafka.Offset(h.Count) == o.Last+1
}

func matchOf(isSame bool) producer.Match {
	if isSame {
		return producer.Equal
	}
	return producer.Different
}

// storeLocked writes a batch that has passed every check.
func (p *Partition) storeLocked(r *AppendRequest, h record.Header, sums log.Sums, now kafka.Timestamp) AppendResult {
	result := AppendResult{AppendTime: kafka.NoTimestamp, Origin: producer.OriginOf(h)}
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
	if refusal := p.submitLocked(span, r.Records, r.CallerFlushes); refusal.Code != kafka.ErrNone {
		return refusal
	}
	p.countIn(int64(h.Count), span.Length)
	result.held = Pushes{p}.appendedLocked(span, r.Records, r.CallerPushes)
	result.Receipt = Receipt{Epoch: epoch, Base: span.Base, End: span.End}
	result.Waiting = p.parkLocked(span.End, r)
	return result
}

// submitLocked has what was appended made durable.
func (p *Partition) submitLocked(span log.Span, data []byte, callerFlushes bool) AppendResult {
	switch {
	case p.pageCache(p.config.Load()): // as it is under the lock: whoever changes it covers what was before
		if err := p.log.WriteOut(); err != nil { // the setting may have changed just now, and no journal has it
			p.failLocked(err)
			return AppendResult{Code: kafka.ErrKafkaStorageError, Message: err.Error()}
		}
		p.storage.Spend(span.Length)
	case callerFlushes:
		p.storage.Add(p, p.log, span, data, p.mu.lead.HighWatermark())
	default:
		p.storage.Submit(p, p.log, span, data, p.mu.lead.HighWatermark())
	}
	return AppendResult{}
}

// appendedLocked tells the leader's rules and the followers that the log is longer.
func (p *Partition) appendedLocked(at time.Time, a *after) {
	p.applyLocked(p.mu.lead.Appended(p.log.End(), at), at, a)
	if p.mu.fetchers.Len() > 0 {
		a.wake = p.mu.fetchers.TakeAll(a.wake)
	}
}

func (p *Partition) appendFailedLocked(err error) AppendResult {
	if errors.Is(err, log.ErrNoSpace) {
		return AppendResult{Code: kafka.ErrNotEnoughReplicas, Message: "the broker's disk is full; writes are accepted again when there is space"}
	}
	if errors.Is(err, log.ErrTooLarge) {
		return AppendResult{Code: kafka.ErrRecordListTooLarge, Message: err.Error()}
	}
	if !p.log.MayRetry(err) {
		p.failLocked(err)
	}
	return AppendResult{Code: kafka.ErrKafkaStorageError, Message: err.Error()}
}

// parkLocked registers the request's waiter unless everything below end is safe
// already.
func (p *Partition) parkLocked(end kafka.Offset, r *AppendRequest) bool {
	if r.Wait == WaitLocal {
		p.mu.weakEnd = max(p.mu.weakEnd, end)
	}
	switch {
	case r.Waiter == nil || r.Wait == WaitNone || p.planted.Plants(p.planted.AckEarly) && r.Internal == nil:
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

func (p *Partition) count(acks int16) {
	switch acks {
	case 0:
		p.weak.zero.Add(1)
	case 1:
		p.weak.one.Add(1)
	}
}

// countIn notes what a leader has appended.
func (p *Partition) countIn(records, bytes int64) {
	p.flow.records.Add(records)
	p.flow.in.Add(bytes)
	p.outward.totals.appended(p, records, bytes)
}
