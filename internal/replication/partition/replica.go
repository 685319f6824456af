package partition

import (
	"errors"
	"fmt"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// following is the state of a follower in the present epoch.
type following struct {
	leader kafka.BrokerID
	// inSync, unthrottled and electable are as the metadata says.
	inSync, unthrottled, electable bool
	copies                         int // Following.Copies
	// cutting: the log is being cut, outside of the lock.
	cutting bool
	rules   isr.Follower
	// reporter hears of progress since records were pushed; see Pushes.Take.
	reporter Reporter
	pacing   reassignThrottle
}

// history is the log as the rules of matching see it.
type history struct{ l *log.Log }

// EndOf implements isr.History.
func (h history) EndOf(epoch kafka.LeaderEpoch) isr.EpochEnd {
	e, end := h.l.EpochFloor(epoch)
	return isr.EpochEnd{Epoch: e, End: end}
}

// Last implements isr.History.
func (h history) Last() isr.EpochEnd {
	e, end := h.l.Tail()
	return isr.EpochEnd{Epoch: e, End: end}
}

// Cut is a suffix that this replica had and its leader did not: offsets [To, From).
// The zero Cut is none.
type Cut struct {
	Epoch    kafka.LeaderEpoch // in which it was cut
	To, From kafka.Offset
}

// FetchPosition is what a follower asks its leader for.
type FetchPosition struct {
	Epoch     kafka.LeaderEpoch // the leader answers in no other
	From      kafka.Offset      // the end of the log here
	LastEpoch kafka.LeaderEpoch // of what stands before From; NoLeaderEpoch where nothing does
	LogStart  kafka.Offset
	// HighWatermark is this replica's own.
	HighWatermark kafka.Offset
	// Pause is for how long a throttle lets nothing be fetched; 0: it may be.
	Pause time.Duration
	// Room is how many bytes it lets through at once; 0: any number.
	Room int
	// Pushed: records were pushed since the last fetch. See Pushes.ResetReporter.
	Pushed bool
}

// FetchPosition says what to ask the leader for next. It is false where there is
// nothing to ask: the replica does not follow, has failed, or is being cut.
func (p *Partition) FetchPosition() (FetchPosition, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != follows || p.mu.failed != nil || p.mu.following.cutting {
		return FetchPosition{}, false
	}
	last, end := p.log.Tail()
	pos := FetchPosition{Epoch: p.mu.epoch, From: end, LastEpoch: last, LogStart: p.log.Start(), HighWatermark: p.highLocked()}
	pos.Pushed = p.mu.following.reporter != nil
	if t := p.copyThrottleLocked(); t != nil {
		room, pause := t.room()
		pos.Room, pos.Pause = int(room), pause
	}
	p.mu.following.pacing.limit(p.mu.throttles.pace, &pos)
	return pos, true
}

// Replicated is a leader's answer to a FetchPosition.
type Replicated struct {
	// Epoch and From are those of the position that was asked for.
	Epoch kafka.LeaderEpoch
	From  kafka.Offset
	// Records are whole batches as the leader has them. They are not kept, and may be changed.
	Records   []byte
	Diverging *EpochEnd // the leader's answer of KIP-595, instead of records
	// HighWatermark and LogStart are the leader's. LogStart counts also beside
	// OFFSET_OUT_OF_RANGE.
	HighWatermark, LogStart kafka.Offset
	Code                    kafka.ErrorCode
	Told                    compaction.PeerState
	Dates                   log.Dates
	Blind                   isr.BlindSpot
	// Producers is FollowerResult.Producers.
	Producers []byte
	// KeepReserve says that the leader may be taking plain records: a full disk takes none of these.
	KeepReserve bool
	// Later says that the caller has the flush round begun that makes the records durable.
	Later bool
}

// Holder is the first batch where it begins below From and holds it, nil otherwise: the
// leader's log start is inside of that batch (DeleteRecords). Replicate then waits for
// the disk.
func (r Replicated) Holder() []byte {
	h, err := record.ParseHeader(r.Records)
	if err != nil || r.Code != kafka.ErrNone || r.Diverging != nil || h.BaseOffset >= r.From || h.End() <= r.From || h.IsFiller() {
		return nil
	}
	return r.Records[:min(len(r.Records), h.Size())]
}

// hasOldDates reports whether p has to store the dates before it takes the records.
func (r Replicated) hasOldDates(p *Partition) bool {
	if !r.Dates.IsKnown() {
		return false
	}
	h, err := record.ParseHeader(r.Records)
	return err == nil && p.log.Ages().MustStore(r.Dates, h.MaxTimestamp, p.outward.appendTime(p.clock.Now()))
}

// clip has the records begin at From where they begin with a filler that holds it: this log
// ends in the middle of what the leader has cleaned, and has those records still.
func (r Replicated) clip() error {
	h, err := record.ParseHeader(r.Records)
	if err != nil || !h.IsFiller() || h.BaseOffset >= r.From || h.End() <= r.From {
		return nil // examine tells what is wrong
	}
	if err := record.Verify(r.Records[:min(len(r.Records), h.Size())]); err != nil {
		return err
	}
	_, err = record.AppendEmpty(r.Records[:0], r.From, h.End(), h.LeaderEpoch)
	return err
}

// ErrUnfit is wrapped by what Replicate says of an answer that can not be true, or
// was damaged on its way or at the leader. The log is as it was; asking again may
// help.
var ErrUnfit = errors.New("the leader's answer does not fit this log")

// DivergedBelowHighWatermarkError says that the leader does not have what this
// replica knows to be committed. The replica is offline, its bytes as they were: cutting
// them could take the last copy of an acknowledged write away. It comes back when it
// leads, or when an operator has decided to go on without them (Following.Surrender).
type DivergedBelowHighWatermarkError = isr.DivergedBelowHighWatermarkError

// Replicate takes one answer of the leader over. An answer to another position or
// epoch than the present one is dropped. A divergence cuts the log and does nothing
// else. Otherwise every batch is verified and appended as it is, at exactly the end
// of the log; the high watermark follows, never above the end, and so does the log
// start. It may wait for the disk, and callers of one partition take turns. Only the copy
// of what an operator has given up lets others change the role meanwhile.
//
// *DivergedBelowHighWatermarkError: see there. ErrUnfit, *isr.NotDivergingError: the
// answer is wrong. log.ErrNoSpace, ErrStillElectable, those of Log.MayRetry: asking again later may help. A
// kafka.ErrorCode is the one of the answer. After any other error the log is offline.
func (p *Partition) Replicate(r Replicated) error {
	if p.planted.DatesCopiesAnew {
		r.Dates = log.Dates{}
	}
	var a after
	p.takeTurn()
	err := p.replicate(r, &a)
	p.mu.Lock()
	p.detectChangesLocked(&a)
	p.mu.Unlock()
	p.endTurn()
	p.finish(&a)
	return err
}

func (p *Partition) replicate(r Replicated, a *after) error {
	p.mu.Lock()
	fresh, failed := p.freshLocked(r), p.mu.failed
	at, reopens := p.mu.following.rules.Reopens(history{p.log}, p.log.Start(), r.LogStart)
	p.mu.Unlock()
	switch {
	case !fresh:
		return nil
	case failed != nil:
		return failed
	case reopens && (r.Code == kafka.ErrNone || r.Code == kafka.ErrOffsetOutOfRange):
		return p.beginAt(at)
	case r.Code == kafka.ErrOffsetOutOfRange:
		return p.restart(r, a)
	case r.Code != kafka.ErrNone:
		return r.Code
	case r.Diverging != nil:
		return p.cutDiverging(*r.Diverging, r.Blind)
	}
	if batch := r.Holder(); batch != nil && p.log.Start() == p.log.End() {
		if err := p.beginAtBatch(batch); err != nil {
			return err
		}
		r.From = p.log.End()
	}
	if anew, err := p.prepare(r); err != nil {
		return err
	} else if anew {
		return p.resetLog(r, a)
	}
	if err := r.clip(); err != nil {
		return p.unfit(r.From, err)
	}
	if err := p.examine(r); err != nil {
		return err
	}
	// Before the records: a log that lacks a trim must not grow longer than those that have it,
	// or a recovery election would prefer it. And a full disk, which takes no records, needs it most.
	if err := p.followStart(r); err != nil {
		return err
	}
	if r.hasOldDates(p) {
		if err := p.log.Ages().Store(r.Dates); err != nil {
			return err
		}
	}
	if len(r.Producers) > 0 {
		if err := p.log.InheritChecksums(r.Producers); err != nil {
			return err
		}
	}
	p.mu.Lock()
	p.noteHorizonLocked(r.Told)
	err := p.takeOverLocked(r, a)
	p.mu.blind = p.mu.blind.AfterFetch(r.Blind, p.log.End() >= r.HighWatermark)
	p.mu.Unlock()
	p.forgetReceived()
	if err != nil {
		return err
	}
	return p.followStart(r) // it may lie inside of the first batch
}

// receivedKeep is how many headers are kept room for between two answers: there may
// be many partitions.
const receivedKeep = 64

func (p *Partition) forgetReceived() {
	if cap(p.received) > receivedKeep {
		p.received = nil
	}
}

// freshLocked reports whether the answer is to what this replica would ask now.
// The caller has the turn, so that it stays so.
func (p *Partition) freshLocked(r Replicated) bool {
	return p.mu.role == follows && !p.mu.following.cutting && p.mu.following.rules.Accepts(r.Epoch, r.From, p.log.End())
}

// examine verifies the batches of an answer and lists their headers in p.received.
func (p *Partition) examine(r Replicated) error {
	p.received = p.received[:0]
	next, epoch := r.From, max(p.log.LastEpoch(), 0)
	for b := r.Records; len(b) > 0; {
		h, err := record.ParseHeader(b)
		if err == nil {
			err = record.Verify(b[:min(len(b), h.Size())])
		}
		switch {
		case err != nil:
			return p.unfit(next, err)
		case h.BaseOffset != next:
			return p.unfit(next, fmt.Errorf("the next batch has offset %d", h.BaseOffset))
		case h.LeaderEpoch < epoch || h.LeaderEpoch > r.Epoch:
			return p.unfit(next, fmt.Errorf("a batch of leader epoch %d after %d, from the leader of %d", h.LeaderEpoch, epoch, r.Epoch))
		}
		p.received = append(p.received, h)
		next, epoch, b = h.End(), h.LeaderEpoch, b[h.Size():]
	}
	return nil
}

func (p *Partition) unfit(at kafka.Offset, cause error) error {
	return fmt.Errorf("replicate %s-%d at %d: %w: %w", p.Topic(), p.id.Partition, at, ErrUnfit, cause)
}

// takeOverLocked appends what was examined, and moves the high watermark.
func (p *Partition) takeOverLocked(r Replicated, a *after) error {
	if p.mu.failed != nil {
		return p.mu.failed
	}
	before := p.highLocked()
	err := p.appendReceivedLocked(r)
	a.starved = errors.Is(err, log.ErrNoSpace)
	p.mu.following.pacing.charge(p.mu.throttles.pace, r, p.log.End())
	first := p.mu.following.rules.Matched(p.log.End(), r.HighWatermark)
	if first {
		p.coverCopiesLocked()
	}
	if p.highLocked() > before {
		a.wake = p.mu.readers.TakeAll(a.wake)
		p.noteLocked()
	}
	// Without a flush to come, nothing else would tell. In page-cache mode the leader counts
	// the next fetch.
	a.progressed = first
	return err
}

// appendReceivedLocked appends in runs that fit into a segment.
func (p *Partition) appendReceivedLocked(r Replicated) error {
	if len(p.received) > 0 && p.storage.Full() && !(diskReserve{p}).mayAppend(r) {
		return fmt.Errorf("replicate %s-%d: the disk is below its reserve: %w", p.Topic(), p.id.Partition, log.ErrNoSpace)
	}
	c, now := p.config.Load(), p.outward.appendTime(p.clock.Now())
	data := r.Records
	for headers := p.received; len(headers) > 0; {
		n, size := 1, headers[0].Size()
		for n < len(headers) && int64(size+headers[n].Size()) <= c.SegmentBytes {
			size += headers[n].Size()
			n++
		}
		span, err := p.log.AppendReplica(data[:size], headers[:n], now, r.Dates)
		if err != nil {
			if !errors.Is(err, log.ErrNoSpace) && !p.log.MayRetry(err) {
				p.failLocked(err)
			}
			return fmt.Errorf("replicate %s-%d: %w", p.Topic(), p.id.Partition, err)
		}
		if p.pageCache(c) {
			if err := p.log.WriteOut(); err != nil {
				p.failLocked(err)
				return fmt.Errorf("replicate %s-%d: %w", p.Topic(), p.id.Partition, err)
			}
		}
		// Not above what is durable here: the journal's word on the high watermark is a
		// proof of loss for an end below it.
		switch high := min(p.highLocked(), p.mu.durable); {
		case p.pageCache(c) && !p.mu.syncsCopies:
			p.storage.Spend(span.Length)
		case r.Later:
			p.storage.Add(p, p.log, span, data[:size], high)
		default:
			p.storage.Submit(p, p.log, span, data[:size], high)
		}
		p.flow.replicated.Add(span.Length)
		if t := p.copyThrottleLocked(); t != nil {
			t.take(span.Length)
		}
		data, headers = data[size:], headers[n:]
	}
	return nil
}

// cutDiverging cuts the log to where it may be what the leader has. The next fetch
// goes on from there, and may find another divergence.
func (p *Partition) cutDiverging(leader EpochEnd, blind isr.BlindSpot) error {
	p.mu.Lock()
	end, rules := p.log.End(), &p.mu.following.rules
	if _, matched := rules.Progress(end); matched {
		// The leader of an epoch only adds to its log: what has matched goes on
		// matching. This is a late answer, to a question about a log that was cut
		// since and has grown to the same end again.
		p.mu.Unlock()
		return p.unfit(end, fmt.Errorf("it diverges at epoch %d, offset %d, and has matched before", leader.Epoch, leader.End))
	}
	to, err := rules.Cut(history{p.log}, isr.EpochEnd(leader))
	if isDiverged(err) {
		p.failLocked(err)
	}
	surrender := rules.Surrenders(history{p.log})
	p.mu.following.cutting = err == nil
	p.mu.Unlock()
	defer p.coverLate()
	switch {
	case err != nil:
		return fmt.Errorf("%s-%d: %w", p.Topic(), p.id.Partition, err)
	case surrender:
		return p.giveUp(func() (func() error, error) { return p.storage.Surrender(p.log, to) })
	case Tail{p}.mayBeAcknowledged(to, blind):
		return Tail{p}.setAside(to, blind)
	}
	return p.endCut(end, false, p.storage.Cut(p.log, to))
}

// giveUp cuts off records that may be committed. keep copies them, and returns what cuts. The caller
// has the turn.
func (p *Partition) giveUp(keep func() (cut func() error, err error)) error {
	p.mu.Lock()
	end, epoch := p.log.End(), p.mu.epoch
	p.mu.following.cutting = true
	if p.keeping == nil {
		p.keeping = make(chan struct{}, 1)
	}
	p.mu.Unlock()
	defer p.coverLate()
	// The turn is given back for the copy: the metadata of all partitions would wait
	// for what can take minutes. No other copy begins before this one has its cut.
	p.endTurn()
	p.keeping <- struct{}{}
	defer func() { <-p.keeping }()
	cut, kept := keep()
	p.takeTurn()
	p.mu.Lock()
	goOn := kept == nil && p.mu.role == follows && p.mu.epoch == epoch && p.log.End() == end
	if p.mu.epoch == epoch {
		p.mu.following.cutting = goOn
	}
	p.mu.Unlock()
	if !goOn {
		p.tellUnreadable(rotOf(kept))
		return kept
	}
	return p.endCut(end, true, cut())
}

// rotOf is the damage behind an error, nil where it has another reason.
func rotOf(err error) error {
	if _, rot := errors.AsType[*log.CorruptionError](err); rot {
		return err
	}
	return nil
}

// endCut notes what a cut has left of a log that ended at end. err is the cut's, and is returned.
func (p *Partition) endCut(end kafka.Offset, surrender bool, err error) error {
	p.tellUnreadable(err) // rot may hide where to cut
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.following.cutting = false
	now := p.log.End()
	if surrender && now < end {
		p.mu.following.rules.Surrendered(now)
		p.mu.high, p.mu.noted = min(p.mu.high, now), min(p.mu.noted, now)
	}
	p.mu.durable = min(p.mu.durable, now)
	if now < end {
		p.mu.lastCut = &Cut{Epoch: p.mu.epoch, To: now, From: end}
		p.flow.cut.Add(int64(end - now))
	}
	if err != nil && p.log.Err() != nil {
		p.failLocked(err)
	}
	return err
}

// restart begins anew at the leader's log start, where everything here is below it:
// the cluster has deleted or evicted it.
func (p *Partition) restart(r Replicated, a *after) error {
	end := p.log.End()
	if r.LogStart <= end {
		return p.unfit(end, fmt.Errorf("out of the range of a log that starts at %d", r.LogStart))
	}
	if err := p.log.InheritProducers(r.Producers, r.LogStart); err != nil {
		return p.unfit(end, err)
	}
	p.mu.Lock()
	p.mu.following.cutting = true
	p.mu.Unlock()
	defer p.coverLate()
	err := p.storage.Restart(p.log, r.LogStart)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.following.cutting = false
	switch {
	case err == nil:
		p.mu.durable, a.progressed = r.LogStart, true // where the leader has no record, no flush would tell
		p.mu.following.rules.Restarted(r.LogStart)
	case p.log.Err() != nil:
		p.failLocked(err)
	}
	return err
}

// beginAtBatch lets an empty log, which began anew at the leader's log start, begin where
// the batch does that holds it. The start moves up again when the batch is here.
func (p *Partition) beginAtBatch(batch []byte) error {
	h, err := record.ParseHeader(batch)
	if err == nil {
		err = record.Verify(batch)
	}
	if err == nil { // The log keeps the producer state that it has inherited.
		err = p.log.InheritProducers(p.log.ProducersBelow(h.BaseOffset), h.BaseOffset)
	}
	if err != nil {
		return p.unfit(p.log.End(), err)
	}
	return p.beginAt(h.BaseOffset)
}

// beginAt lets an empty log begin below its start.
func (p *Partition) beginAt(start kafka.Offset) error {
	p.mu.Lock()
	p.mu.following.cutting = true
	p.mu.Unlock()
	defer p.coverLate()
	// The high watermark has to go down with the log: at the next start a higher one would
	// say that records were lost. There are none to be kept.
	cut, err := p.storage.Surrender(p.log, start)
	if err == nil {
		err = cut()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.following.cutting = false
	if err != nil {
		if p.log.Err() != nil {
			p.failLocked(err)
		}
		return err
	}
	p.mu.durable, p.mu.high, p.mu.noted = start, min(p.mu.high, start), min(p.mu.noted, start)
	p.mu.following.rules.Surrendered(start)
	return nil
}

// Progress is what a follower may report as durable: it is on stable storage here
// and was matched with the leader of Epoch, in that epoch.
type Progress struct {
	Epoch   kafka.LeaderEpoch
	Durable kafka.Offset
	// Ripe is compaction.Ledger.ReapableEnd; NoOffset where the topic is not compacted.
	Ripe kafka.Offset
}

// Progress says what to report to the leader. It is false where there is nothing:
// the replica does not follow, has failed, or was not matched in this epoch yet.
func (p *Partition) Progress() (Progress, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != follows || p.mu.failed != nil {
		return Progress{}, false
	}
	// Never more than that, whatever this replica knows of the topic's mode: the leader may
	// know better, and counts fetches where that is enough.
	end, ok := p.bendProgressLocked(p.mu.following.rules.Progress(p.mu.durable))
	return Progress{Epoch: p.mu.epoch, Durable: end, Ripe: p.expiredBelowLocked()}, ok
}

// Holding is what this replica brings into a recovery election.
type Holding struct {
	LastEpoch kafka.LeaderEpoch
	// End is the exclusive end of what counts: what is on stable storage, and in
	// page-cache mode all that is here, because nothing more was ever promised. A topic
	// that has left that mode counts by the disk at once: what another replica has
	// acknowledged from there since must not lose to bytes that a power cut can take.
	End kafka.Offset
	// HighWatermark is the one that is known here, and no crash takes what is below it.
	HighWatermark kafka.Offset
}

// Holding fails where this replica cannot lead: its log or its directory has failed.
// One that was asked to cut what is committed can.
func (p *Partition) Holding() (Holding, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.errLocked(); err != nil && !isDiverged(err) {
		return Holding{}, err
	}
	h := Holding{LastEpoch: p.log.LastEpoch(), End: p.mu.durable, HighWatermark: min(p.highLocked(), p.mu.durable)}
	if p.pageCache(p.config.Load()) {
		h.End = p.log.End()
	}
	return h, nil
}
