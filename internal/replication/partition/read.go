package partition

import (
	"cmp"
	"errors"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// ReadRequest is what consumers, followers and repairs all ask for: whole batches from an offset on.
type ReadRequest struct {
	From     kafka.Offset
	MaxBytes int
	MinOne   bool // The first batch may be larger than MaxBytes.
	// CurrentEpoch is the leader epoch that the reader believes in (KIP-320), and LastFetchedEpoch is the epoch of the
	// record before From (KIP-595). NoLeaderEpoch skips the check, except for a follower.
	CurrentEpoch, LastFetchedEpoch kafka.LeaderEpoch
}

// ReadResult is what every kind of reader gets. The reader releases Range.Source, if it is set.
type ReadResult struct {
	Code      kafka.ErrorCode
	Offsets   Offsets
	Range     log.Range
	Diverging *EpochEnd
	Suspended bool          // The reader is refused because this leader may have been replaced.
	Aborted   []log.Aborted // The aborted transactions with records in Range, for a read with Committed.
	// More is true if the result may change although subscribers hear of no change. There are records that found no room,
	// are throttled or are not committed yet, or the reader's next fetch brings about a proposal.
	More bool
}

// ConsumerRead is the request of a consumer or a share group.
type ConsumerRead struct {
	ReadRequest
	Committed    bool            // The bound is the last stable offset (read_committed), and not the high watermark.
	FromFollower bool            // A follower may answer, up to the high watermark that it knows (KIP-392).
	AwaitsNew    bool            // The consumer would wait here, so a suspended leader refuses it once it has caught up.
	Again        bool            // The consumer may have met a wrong checksum in these records, so they are verified first.
	MayDefer     bool            // The caller can verify the Range itself; see log.Log.ReadDeferred.
	Consumer     EvictedConsumer // It is set for a Fetch request, which gets evicted records as EvictedParts.
	SkipsMarkers bool            // The consumer hides control records from its application, so it may get a synthetic marker.
}

// ConsumerResult adds the records that come from the store, or a synthetic marker. Range.Source is nil for those.
type ConsumerResult struct {
	ReadResult
	Evicted      []byte        // The batches of Range, which the reader must not modify.
	EvictedParts []EvictedPart // They replace Evicted if the request has a Consumer. The reader releases them.
	// Downloading is set if the records are on their way from the store. It is closed when another read is worthwhile.
	// Subscribers and waiting consumers are woken after that.
	Downloading <-chan struct{}
}

// CopyRead is the request of a repair or a backup. Committed and FromFollower are as in ConsumerRead.
type CopyRead struct {
	ReadRequest
	Committed, FromFollower bool
}

// CopyResult adds what a copy needs besides the batches: their append times, and how far they were compacted.
type CopyResult struct {
	ReadResult
	Dates log.Dates
	Told  compaction.PeerState
}

// EpochEnd names the end of the largest epoch at or below a requested one.
type EpochEnd = isr.EpochEnd

// checkEpoch compares the epoch that a client believes in with the present one.
func checkEpoch(o Offsets, believed kafka.LeaderEpoch, fromFollower bool) kafka.ErrorCode {
	switch {
	case !o.Leading && !(fromFollower && o.Following):
		return kafka.ErrNotLeaderOrFollower
	case believed == kafka.NoLeaderEpoch || believed == o.Epoch:
		return kafka.ErrNone
	case believed < o.Epoch:
		return kafka.ErrFencedLeaderEpoch
	default:
		return kafka.ErrUnknownLeaderEpoch
	}
}

// ReadForConsumer returns committed batches from the log or the store, and leaves out batches without records.
func (p *Partition) ReadForConsumer(r ConsumerRead) ConsumerResult {
	result := p.readLogOrStore(r)
	if result.Offsets.Following && r.FromFollower {
		p.consumedAt.Store(p.clock.Now().UnixNano())
	}
	if result.Range.Hollow && r.SkipsMarkers {
		p.replaceWithMarker(&result)
	}
	p.countRead(result.Code)
	return result
}

// consumersLinger is how long a follower expects more reads after a consumer's last one. Consumers fetch at least every
// few seconds, also from an idle partition.
const consumersLinger = time.Minute

// servesConsumers reports whether consumers read from this follower, so that its records belong in the page cache.
func (p *Partition) servesConsumers() bool {
	at := p.consumedAt.Load()
	return at != 0 && p.clock.Since(time.Unix(0, at)) < consumersLinger
}

// replaceWithMarker replaces a final batch without records by a synthetic marker at its last offset. librdkafka moves its
// position only for a record or a marker, and so would never reach the end offset.
//
// The batch stays if compaction may have removed a tombstone from that offset. A mirror of version 0.7.0 that has the
// tombstone would take the marker for a divergence.
func (p *Partition) replaceWithMarker(result *ConsumerResult) {
	last := result.Range.End - 1
	if last < p.log.Ledger().Reaped {
		return
	}
	result.Range.Release()
	result.Evicted, result.Aborted = record.SyntheticMarker(last, p.log.EpochHistoryAt(last)), nil
	result.Range = log.Range{Length: int64(len(result.Evicted)), Base: last, End: last + 1, Hollow: true}
}

func (p *Partition) readLogOrStore(r ConsumerRead) ConsumerResult {
	empty := p.admit(r, inConsumerRange)
	if empty.Diverging != nil {
		checked := p.checkDivergenceInStore(r, empty)
		if checked.Downloading != nil {
			return checked
		}
		empty = checked.ReadResult
	}
	if empty.Code != kafka.ErrNone || empty.Diverging != nil {
		return ConsumerResult{ReadResult: empty}
	}
	if r.From >= empty.Offsets.LocalStart {
		result := p.readLocal(r, empty)
		if result.Code != kafka.ErrOffsetOutOfRange {
			return result
		}
		// The log has changed during the read. If the records were evicted, the store still has them.
		empty.Offsets = p.Offsets()
		empty.Code = cmp.Or(checkEpoch(empty.Offsets, r.CurrentEpoch, r.FromFollower), inConsumerRange(r.From, empty.Offsets))
		if empty.Code != kafka.ErrNone {
			return ConsumerResult{ReadResult: empty}
		}
		if r.From >= empty.Offsets.LocalStart {
			return result
		}
	}
	return p.readEvicted(r, ConsumerResult{ReadResult: empty})
}

// readLocal serves a consumer from the log.
func (p *Partition) readLocal(r ConsumerRead, empty ReadResult) ConsumerResult {
	read := p.log.Read
	if r.Again {
		read = p.log.ReadVerified
	} else if r.MayDefer {
		read = p.log.ReadDeferred
	}
	send := func(from, bound kafka.Offset, maxBytes int, minOne bool) (log.Range, error) {
		rng, err := read(from, bound, maxBytes, minOne)
		if err == nil {
			rng = p.log.PassEmpty(rng, from, bound, maxBytes, minOne)
			p.countSent(rng, empty.Offsets)
		}
		return rng, err
	}
	if r.Committed {
		return ConsumerResult{ReadResult: Transactions{p}.readForConsumer(r.ReadRequest, send, empty)}
	}
	return ConsumerResult{ReadResult: p.readTo(empty.Offsets.HighWatermark, r.ReadRequest, send, empty)}
}

// ReadForBackup returns verified, committed batches as the local log stores them. They do not count as traffic.
func (p *Partition) ReadForBackup(r CopyRead) (result CopyResult) {
	state := p.readBetweenCompactions(&result.Range, func() { result.ReadResult = p.readStored(r, p.log.ReadVerified) })
	if result.Code == kafka.ErrNone && state.SupersedeEnd != 0 {
		result.Told = state
	}
	result.Dates = p.log.Ages().Of(result.Range)
	p.countRead(result.Code)
	return result
}

// ReadForRepair is ReadForBackup for a broker that replaces its corrupt records, and counts as traffic. If there are no
// batches, lacksUpTo is the next offset that this replica may have.
func (p *Partition) ReadForRepair(r CopyRead) (result CopyResult, lacksUpTo kafka.Offset) {
	result = p.ReadForBackup(r)
	if result.Range.Length == 0 {
		return result, p.log.LacksUpTo(r.From)
	}
	p.countSent(result.Range, result.Offsets)
	return result, 0
}

// ReadForMetrics returns the leader's committed local batch at an offset. It neither verifies it nor counts it as traffic.
func (p *Partition) ReadForMetrics(from kafka.Offset) log.Range {
	r := ReadRequest{From: from, MinOne: true, CurrentEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}
	result := p.readStored(CopyRead{ReadRequest: r}, p.log.Read)
	p.countRead(result.Code)
	return result.Range
}

// readStored reads committed batches as the local log stores them.
func (p *Partition) readStored(r CopyRead, read logRead) ReadResult {
	empty := p.admit(ConsumerRead{ReadRequest: r.ReadRequest, FromFollower: r.FromFollower}, inRange)
	switch {
	case empty.Code != kafka.ErrNone || empty.Diverging != nil:
		return empty
	case r.Committed:
		return Transactions{p}.read(r.ReadRequest, read, empty)
	}
	return p.readTo(empty.Offsets.HighWatermark, r.ReadRequest, read, empty)
}

// admit checks the epochs and the position of any reader but a follower, and returns a result without records. Its
// offsets are from before the read, so that the answer never claims more than was true then.
func (p *Partition) admit(r ConsumerRead, checkRange func(kafka.Offset, Offsets) kafka.ErrorCode) ReadResult {
	o := p.Offsets()
	result := ReadResult{Offsets: o, Code: checkEpoch(o, r.CurrentEpoch, r.FromFollower)}
	switch {
	case result.Code != kafka.ErrNone:
	case o.Following && p.Err() != nil:
		result.Code = kafka.ErrKafkaStorageError // a leader's committed bytes stay readable; these may not be the leader's
	case r.needsSuccessor(o) && p.isSuspended():
		result.Code, result.Suspended = kafka.ErrNotLeaderOrFollower, true
	default:
		result.Diverging = p.diverging(r.ReadRequest)
		if result.Diverging == nil {
			result.Code = checkRange(r.From, o)
		}
	}
	return result
}

// inRange says what a reader is told about a position. A leader answers beyond its high watermark with nothing: it may
// not know yet what is committed. So may a follower not know what the leader has.
func inRange(from kafka.Offset, o Offsets) kafka.ErrorCode {
	switch {
	case o.Following && from > o.HighWatermark && from >= o.LogStart:
		return kafka.ErrOffsetNotAvailable
	case from < o.LogStart || from > o.LogEnd:
		return kafka.ErrOffsetOutOfRange
	}
	return kafka.ErrNone
}

// inConsumerRange is inRange for a consumer.
//
// Deviations from Apache Kafka:
//   - Below its local start, a follower answers NOT_LEADER_OR_FOLLOWER. Its metadata may not say yet that the records
//     were evicted, and OFFSET_OUT_OF_RANGE would make the consumer skip them.
func inConsumerRange(from kafka.Offset, o Offsets) kafka.ErrorCode {
	if o.Following && from < o.LocalStart {
		return kafka.ErrNotLeaderOrFollower
	}
	return inRange(from, o)
}

func (p *Partition) countRead(code kafka.ErrorCode) {
	p.flow.reads.Add(1)
	if code != kafka.ErrNone {
		p.flow.unread.Add(1)
	}
}

func (p *Partition) countSent(rng log.Range, o Offsets) {
	p.flow.out.Add(rng.Length)
	p.outward.totals.read(p, rng.Length, o.Following)
}

// diverging compares the reader's last record with the log (KIP-595, KIP-279).
func (p *Partition) diverging(r ReadRequest) *EpochEnd {
	if r.LastFetchedEpoch == kafka.NoLeaderEpoch {
		return nil
	}
	if p.isEvictedEpoch(r.LastFetchedEpoch) {
		_, end := p.log.EpochFloor(r.LastFetchedEpoch)
		if end = p.SharedEnd(r.LastFetchedEpoch, end); end < r.From {
			return &EpochEnd{Epoch: r.LastFetchedEpoch, End: end}
		}
		return nil
	}
	if epoch, end := p.log.EpochEnd(r.LastFetchedEpoch); epoch != r.LastFetchedEpoch || end < r.From {
		return &EpochEnd{Epoch: epoch, End: end}
	}
	return nil
}

// logRead is log.Log.Read or one of its variants.
type logRead func(from, bound kafka.Offset, maxBytes int, minOne bool) (log.Range, error)

// readTo reads whole batches of [r.From, bound).
func (p *Partition) readTo(bound kafka.Offset, r ReadRequest, read logRead, result ReadResult) ReadResult {
	result.More = result.More || r.From < bound
	if r.From >= bound || (r.MaxBytes <= 0 && !r.MinOne) {
		return result // nothing committed yet, or no room: an empty answer, not an error
	}
	rng, err := read(r.From, bound, r.MaxBytes, r.MinOne)
	switch {
	case err == nil:
		result.Range = rng
	case errors.Is(err, log.ErrOffsetOutOfRange):
		result.Code = kafka.ErrOffsetOutOfRange
	default:
		p.tellUnreadable(err)
		result.Code = kafka.ErrKafkaStorageError
	}
	return result
}

// tellUnreadable tells of records that are stored and could not be read.
func (p *Partition) tellUnreadable(err error) {
	if err != nil && p.outward.unreadable != nil && !errors.Is(err, log.ErrClosed) && !errors.Is(err, log.ErrOffsetOutOfRange) {
		p.outward.unreadable(p, err)
	}
}

// Await says what a parked fetch waits for.
type Await struct {
	// From is the position of the fetch.
	From kafka.Offset
	// Replica is the broker that reads as a follower, NoBroker for a consumer. It
	// waits for the end of the log to pass From, and for the high watermark to pass
	// HighWatermark, which is what its last answer said.
	Replica       kafka.BrokerID
	HighWatermark kafka.Offset
	// FromFollower and Committed: as in ConsumerRead.
	FromFollower, Committed bool
	// SendsBack: the fetch is answered when RedirectTarget names a leader, and a consumer's also when the leader is
	// suspended, so it must not wait then.
	SendsBack bool
}

// Await registers w to be told when there is something to answer, or the role ends.
// It reports false, and does not register, when that is so already.
func (p *Partition) Await(wait Await, w *purgatory.Waiter) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	role, high := p.mu.role, p.highLocked()
	nothingNew := high <= wait.HighWatermark
	if wait.Committed && !p.planted.Plants(p.planted.AwaitsHighWatermark) {
		high = p.lastStableLocked()
	}
	switch {
	case role != leads && !(role == follows && wait.FromFollower && wait.Replica == kafka.NoBroker):
		return false
	case wait.SendsBack && (p.mustRedirectLocked() || p.mu.suspended && wait.Replica == kafka.NoBroker):
		return false
	case wait.Replica == kafka.NoBroker && high <= wait.From:
		p.mu.readers.Add(w)
		return true
	case wait.Replica != kafka.NoBroker && p.log.End() <= wait.From && nothingNew:
		p.mu.fetchers.Add(w)
		p.mu.watchers.Add(w)
		return true
	case wait.Replica != kafka.NoBroker && nothingNew:
		// There is data that a throttle holds back: the next fetch asks again.
		if t := p.sendThrottleLocked(wait.Replica); t != nil {
			room, _ := t.room()
			return room == 0
		}
	}
	return false
}

// AwaitData registers w to be told when something at or above from is
// committed, or the leadership ends. It reports false, and does not register,
// when that is so already.
func (p *Partition) AwaitData(from kafka.Offset, w *purgatory.Waiter) bool {
	return p.Await(Await{From: from, Replica: kafka.NoBroker}, w)
}

// OffsetAt is the answer to a look-up by timestamp.
type OffsetAt struct {
	Timestamp kafka.Timestamp
	Offset    kafka.Offset
	Epoch     kafka.LeaderEpoch
}

// LookUp finds the offset for a timestamp or one of the special timestamps
// (KIP-79, KIP-734, KIP-405). found is false when no record is that late. The
// error is a kafka.ErrorCode or the log's. While a new leader does not know all
// that is committed, what depends on it is OFFSET_NOT_AVAILABLE (KIP-207).
// The error is ErrEvicted if the answer may be an evicted record.
func (p *Partition) LookUp(ts kafka.Timestamp, believed kafka.LeaderEpoch, committed bool) (at OffsetAt, found bool, err error) {
	needsStore := func() bool {
		if ts < 0 && ts != kafka.TimestampMax {
			return false
		}
		o := p.Offsets()
		return o.LogStart < o.LocalStart
	}
	if !needsStore() {
		// Check again, because the first segment may have been evicted during the search.
		if at, found, err = p.lookUpLocal(ts, believed, committed); !needsStore() {
			return at, found, err
		}
	}
	return OffsetAt{}, false, ErrEvicted
}

// lookUpLocal is LookUp without the evicted records.
func (p *Partition) lookUpLocal(ts kafka.Timestamp, believed kafka.LeaderEpoch, committed bool) (at OffsetAt, found bool, err error) {
	o := p.Offsets()
	if code := checkEpoch(o, believed, false); code != kafka.ErrNone {
		return OffsetAt{}, false, code
	}
	bound := o.HighWatermark
	if committed {
		bound = o.LastStable
	}
	unsure := o.HighWatermark < o.EpochStart
	switch ts {
	case kafka.TimestampLatest:
		if unsure {
			return OffsetAt{}, false, kafka.ErrOffsetNotAvailable
		}
		return OffsetAt{Timestamp: kafka.NoTimestamp, Offset: bound, Epoch: o.Epoch}, true, nil
	case kafka.TimestampEarliest:
		return p.offsetWithoutTime(o.LogStart, o), true, nil
	case kafka.TimestampEarliestLocal:
		return p.offsetWithoutTime(max(o.LogStart, o.LocalStart), o), true, nil
	case kafka.TimestampLatestTiered, kafka.TimestampEarliestPending:
		at, found = p.lookUpUploaded(ts, o)
		return at, found, nil
	case kafka.TimestampMax:
		if unsure {
			return OffsetAt{}, false, kafka.ErrOffsetNotAvailable
		}
		to, ok, err := p.log.MaxTimestamp(bound)
		p.tellUnreadable(err)
		return OffsetAt{Timestamp: to.Timestamp, Offset: to.Offset, Epoch: p.log.EpochAt(to.Offset, o.Epoch)}, ok, err
	}
	to, ok, err := p.log.OffsetForTimestamp(ts, bound)
	p.tellUnreadable(err)
	if unsure && !ok && err == nil {
		return OffsetAt{}, false, kafka.ErrOffsetNotAvailable
	}
	return OffsetAt{Timestamp: to.Timestamp, Offset: to.Offset, Epoch: p.log.EpochAt(to.Offset, o.Epoch)}, ok, err
}

// EndOfEpoch answers OffsetForLeaderEpoch (KIP-101, KIP-279): the largest epoch
// at or below epoch, and where it ends. If IsLowerBound is true of the answer, EndOfEpochInStore may find a later end.
func (p *Partition) EndOfEpoch(epoch, believed kafka.LeaderEpoch) (EpochEnd, kafka.ErrorCode) {
	o := p.Offsets()
	if code := checkEpoch(o, believed, false); code != kafka.ErrNone {
		return EpochEnd{}, code
	}
	if epoch == o.Epoch {
		return EpochEnd{Epoch: epoch, End: o.LogEnd}, kafka.ErrNone
	}
	if epoch > o.Epoch && p.isSuspended() {
		return EpochEnd{}, kafka.ErrNotLeaderOrFollower
	}
	if last, end := p.log.Tail(); last < epoch && epoch < o.Epoch { // an only replica notes no epoch before its first record
		return EpochEnd{Epoch: epoch, End: p.SharedEnd(epoch, end)}, kafka.ErrNone
	}
	e, end := p.log.EpochEnd(epoch)
	return EpochEnd{Epoch: e, End: p.SharedEnd(epoch, end)}, kafka.ErrNone
}

// CutFor is up to where this log has the records of a reader that had come to an offset in an epoch. Where the log's start has
// passed the cut, it is below that start: new records may have gone there.
func (p *Partition) CutFor(epoch kafka.LeaderEpoch, at kafka.Offset) kafka.Offset {
	p.mu.Lock()
	isMirror, copiedTo := p.mu.term.IsMirror, p.mu.term.FirstOwn
	mayBeCut, keptTo := epoch < p.mu.term.Forced, p.mu.term.KeptTo
	p.mu.Unlock()
	if isMirror { // it gets the same records at the same offsets, also those that it does not have yet
		return at
	}
	_, end := p.log.EpochFloor(epoch) // EpochEnd would have no answer if the log has lost its last epoch
	end = p.SharedEnd(epoch, end)
	switch {
	case !mayBeCut: // a reader may have been ahead of the mirror in that epoch
		return max(end, min(at, copiedTo))
	case end < at && end <= p.log.Start():
		return min(end, keptTo)
	}
	return end
}

// SharedEnd lowers the end of an epoch to where this log is known to have the records that the epoch's leader had. A log that was
// forced to lead may lack the whole epoch, and have an older tail that this leader had replaced. Eviction removes
// epochs from the log, so the end of an evicted epoch from before a forced recovery is lowered in the same way.
//
// Deviations from Apache Kafka:
//   - After an unclean election Kafka answers with the end of the older tail, and consumers skip the records in it.
func (p *Partition) SharedEnd(epoch kafka.LeaderEpoch, end kafka.Offset) kafka.Offset {
	p.mu.Lock()
	mayDiffer, keptTo := p.mu.term.Forked > 0 && epoch < p.mu.term.Forked, p.mu.term.KeptTo
	mayBeCut := epoch < p.mu.term.Forced && !p.mu.term.IsMirror
	p.mu.Unlock()
	if !mayDiffer && !(mayBeCut && p.isEvictedEpoch(epoch)) {
		return end
	}
	if known, _ := p.log.EpochFloor(epoch); known == epoch {
		return end
	}
	return min(end, max(keptTo, p.Tier().logStart(p.log.Start())))
}
