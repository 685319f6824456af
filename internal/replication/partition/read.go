package partition

import (
	"errors"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// ReadRequest asks for records from an offset on.
type ReadRequest struct {
	From     kafka.Offset
	MaxBytes int
	// MinOne allows the first batch to be larger than MaxBytes.
	MinOne bool
	// Consumer is set for a Fetch request, which gets evicted records as EvictedParts.
	Consumer EvictedConsumer
	// CurrentEpoch is the leader epoch that the client believes in, or
	// NoLeaderEpoch (KIP-320).
	CurrentEpoch kafka.LeaderEpoch
	// LastFetchedEpoch is the epoch of the record before From, or NoLeaderEpoch
	// (KIP-595): the answer may name a divergence.
	LastFetchedEpoch kafka.LeaderEpoch
	// Committed asks for the last stable offset as the bound (read_committed).
	Committed bool
	// Replica is the broker that reads as a follower, NoBroker for a consumer. A
	// follower reads to the end of the log, and its position counts as its progress
	// where it matches. CurrentEpoch is set then, and ReplicaEpoch is that broker's
	// incarnation.
	Replica      kafka.BrokerID
	ReplicaEpoch kafka.BrokerEpoch
	// LogStart is where that follower's log starts.
	LogStart kafka.Offset
	// FromFollower lets a consumer read here while this replica follows: up to the
	// high watermark that it knows (KIP-392).
	FromFollower bool
	// AwaitsNew is set for a consumer that would wait here for new records. A suspended leader refuses it once it has
	// read all that is stored.
	AwaitsNew bool
	// Again: the records are verified first. The reader has got them before, and asks again, as
	// somebody does who met a wrong checksum.
	Again bool
	// MayDefer allows a Range that the caller has yet to verify; see log.Log.ReadDeferred.
	MayDefer bool
	// Mends: the records are to replace another replica's, with all that belongs to them.
	Mends bool
	// Archives: they are for a backup, which counts as no reader's traffic. It needs what Mends brings.
	Archives bool
	// Push is set for a follower that takes pushes, whose session has been answered in this epoch and subscribes.
	Push PushOffer
}

// ReadResult is what there is to read. Range.Source, when set, is retained: the
// reader releases it.
type ReadResult struct {
	Code      kafka.ErrorCode
	Offsets   Offsets
	Range     log.Range
	Diverging *EpochEnd
	// Suspended is true if the reader is refused because this leader may have been replaced.
	Suspended bool
	// Evicted has the batches of Range if they come from the store. Range.Source is nil then. The reader must not modify
	// the bytes.
	Evicted []byte
	// EvictedParts replaces Evicted for the records of a request with a Consumer. The reader releases them.
	EvictedParts []EvictedPart
	// Downloading is set if the records are on their way from the store. It is closed when another read is worthwhile.
	// Subscribers and waiting consumers are woken after that.
	Downloading <-chan struct{}
	// Aborted are the aborted transactions with records in Range, for who asked with Committed.
	Aborted []log.Aborted
	// More: the answer may become another one though subscribers hear of no change. There are
	// records that found no room or are held back by a throttle, some that are not committed
	// yet, or a proposal that the reader's next fetch brings about.
	More bool
	// Pushed: there is nothing to say, because the follower learns everything by pushes. Subscribers hear when that ends.
	Pushed bool
	// Urgent: the follower is to get this answer now, whatever it has been told before.
	Urgent bool
	// KeepReserve: the follower's disk is full, and it must not copy these records into its reserve.
	KeepReserve bool
	// Dates of the records, and the blind spot of the leader, are for followers.
	Dates log.Dates
	Blind isr.BlindSpot
	// LacksUpTo is for who mends, and gets no records: the next offset that this replica may have.
	LacksUpTo kafka.Offset
	// Producers is encoded producer state that a follower cannot derive from the batches. With OFFSET_OUT_OF_RANGE, it is the
	// state below the local log start. With records, it has the original checksums of compacted batches.
	Producers []byte
	// Told is for followers, and for who mends.
	Told     compaction.PeerState
	standing electability
	orphaned kafka.Offset // see reaping
}

// EpochEnd names the end of the largest epoch at or below a requested one.
type EpochEnd struct {
	Epoch kafka.LeaderEpoch
	End   kafka.Offset
}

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

// snapshot takes the marks before anything is read, so that the answer never
// claims more than what was true then. Reads go on when writes have failed.
func (p *Partition) snapshot() Offsets {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.offsetsLocked()
}

// Read returns whole batches that hold [From, bound), where bound is the high
// watermark or the last stable offset.
func (p *Partition) Read(r ReadRequest) ReadResult {
	p.flow.reads.Add(1)
	var result ReadResult
	if r.Replica != kafka.NoBroker || r.Mends {
		result = p.readWithCompaction(r)
		result.Dates = p.log.Ages().Of(result.Range)
	} else {
		result = p.read(r)
	}
	if result.Code != kafka.ErrNone {
		p.flow.unread.Add(1)
	}
	if r.Mends && result.Range.Length == 0 {
		result.LacksUpTo = p.log.LacksUpTo(r.From)
	}
	return result
}

func (p *Partition) read(r ReadRequest) ReadResult {
	if r.Replica != kafka.NoBroker {
		return p.readAsReplica(r)
	}
	o := p.snapshot()
	result := ReadResult{Offsets: o, Code: checkEpoch(o, r.CurrentEpoch, r.FromFollower)}
	if result.Code != kafka.ErrNone {
		return result
	}
	if o.Following && p.Err() != nil {
		result.Code = kafka.ErrKafkaStorageError // a leader's committed bytes stay readable; these may not be the leader's
		return result
	}
	if r.needsSuccessor(o) && p.isSuspended() {
		result.Code, result.Suspended = kafka.ErrNotLeaderOrFollower, true
		return result
	}
	if result.Diverging = p.diverging(r); result.Diverging != nil {
		return result
	}
	if result.Code = inRange(r, o); result.Code != kafka.ErrNone {
		return result
	}
	return p.readConsumer(r, result)
}

// inRange says what a consumer is told about a position. A leader answers beyond
// its high watermark with nothing: it may not know yet what is committed. So may a
// follower not know what the leader has.
//
// Deviations from Apache Kafka:
//   - Below its local start, a follower answers NOT_LEADER_OR_FOLLOWER. Its metadata may not say yet that the records
//     were evicted, and OFFSET_OUT_OF_RANGE would make the consumer skip them.
func inRange(r ReadRequest, o Offsets) kafka.ErrorCode {
	switch from := r.From; {
	case o.Following && from < o.LocalStart && !r.Mends:
		return kafka.ErrNotLeaderOrFollower
	case from < o.LogStart:
		return kafka.ErrOffsetOutOfRange
	case o.Following && from > o.HighWatermark:
		return kafka.ErrOffsetNotAvailable
	case from > o.LogEnd:
		return kafka.ErrOffsetOutOfRange
	}
	return kafka.ErrNone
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

// divergingReplica is the same for a follower, whose rules are isr's.
func (p *Partition) divergingReplica(r ReadRequest) *EpochEnd {
	part, diverges := isr.Diverges(history{p.log}, isr.EpochEnd{Epoch: r.LastFetchedEpoch, End: r.From})
	if !diverges {
		return nil
	}
	end := EpochEnd(part)
	return &end
}

// readTo reads whole batches of [r.From, bound).
func (p *Partition) readTo(bound kafka.Offset, r ReadRequest, result ReadResult) ReadResult {
	result.More = result.More || r.From < bound
	if r.From >= bound || (r.MaxBytes <= 0 && !r.MinOne) {
		return result // nothing committed yet, or no room: an empty answer, not an error
	}
	read := p.log.Read
	if r.Again || r.Mends {
		read = p.log.ReadVerified
	} else if r.MayDefer {
		read = p.log.ReadDeferred
	}
	rng, err := read(r.From, bound, r.MaxBytes, r.MinOne)
	if err == nil && r.Replica == kafka.NoBroker && !r.Archives {
		if !r.Mends {
			rng = p.log.PassEmpty(rng, r.From, bound, r.MaxBytes, r.MinOne)
		}
		p.flow.out.Add(rng.Length)
		p.outward.totals.read(p, rng.Length, result.Offsets.Following)
	}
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

// readAsReplica answers a follower: to the end of the log, durable or not, so that
// its transfer and the flush here overlap.
func (p *Partition) readAsReplica(r ReadRequest) ReadResult {
	var a after
	now := p.clock.Now()
	p.mu.Lock()
	turn := Pushes{p}.fetchedLocked(r, &a)
	if turn == isPushed {
		p.mu.Unlock()
		return ReadResult{Pushed: true}
	}
	result := p.matchLocked(r, now, &a)
	matched := result.Code == kafka.ErrNone && result.Diverging == nil
	mayPush := matched && turn == serveFetch && Pushes{p}.mayBeginLocked(r, now)
	begun := mayPush && Pushes{p}.beginLocked(r, nil, r.From)
	throttle := p.sendThrottleLocked(r.Replica)
	r.Again = r.Again || p.mu.sent.isRepeated(r)
	result.KeepReserve = matched && diskReserve{p}.keepReserveLocked(r)
	result.Blind = p.mu.blind
	p.release(&a)
	if begun {
		return ReadResult{Pushed: true}
	}
	result.Urgent = turn != serveFetch
	if !matched || turn == staleFetch {
		return result
	}
	if mayPush {
		return Pushes{p}.beginWith(r, p.readForReplica(r, result), now)
	}
	if throttle == nil {
		return p.readForReplica(r, result)
	}
	room, _ := throttle.room()
	if room == 0 {
		return result
	}
	r.MaxBytes = int(min(int64(r.MaxBytes), room))
	result = p.readForReplica(r, result)
	throttle.take(result.Range.Length)
	return result
}

// matchLocked compares a follower's position with the log, and notes it where it
// matches.
func (p *Partition) matchLocked(r ReadRequest, now time.Time, a *after) ReadResult {
	result := ReadResult{Code: p.checkReplicaLocked(r.Replica, r.CurrentEpoch)}
	switch {
	case result.Code != kafka.ErrNone:
	case r.From < p.log.Start():
		// Before any comparison: of what was deleted nothing is known any more, and
		// the follower begins anew where the log starts.
		result.Producers, result.Code = p.Tiered().restartAnswerLocked(r)
	default:
		result.Diverging = p.divergingReplica(r)
		if result.Diverging == nil && r.From > p.log.End() {
			result.Code = kafka.ErrOffsetOutOfRange
		} else if result.Diverging == nil {
			p.applyLocked(p.mu.lead.Fetched(isr.Fetch{Replica: r.Replica, Epoch: r.ReplicaEpoch, From: r.From, Start: r.LogStart}, now), a)
		}
	}
	result.Offsets = p.offsetsLocked()
	result.Offsets.LogStart = result.Offsets.LocalStart // Followers copy only the local log.
	if result.Code == kafka.ErrNone {
		p.noteFollowerFetchLocked(r, &result)
	}
	result.More = p.mu.role == leads && p.mu.lead.IsBackingOff(now) || min(r.From, result.Offsets.HighWatermark) < result.Offsets.LogEnd
	return result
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
	// FromFollower and Committed: as in ReadRequest.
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
		o := p.snapshot()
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
	o := p.snapshot()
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
// at or below epoch, and where it ends.
func (p *Partition) EndOfEpoch(epoch, believed kafka.LeaderEpoch) (EpochEnd, kafka.ErrorCode) {
	o := p.snapshot()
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
