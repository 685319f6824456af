package partition

import (
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/follower"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// Replicated is a leader's response to a FetchPosition, with what only the append needs.
type Replicated struct {
	follower.Response
	Dates log.Dates
	// KeepReserve says that the leader may be taking plain records: a full disk takes none of these.
	KeepReserve bool
	// Later says that the caller has the flush round begun that makes the records durable.
	Later bool
	// NoWait makes Replicate return ErrWouldWait instead of taking a step that waits for the disk.
	NoWait   bool
	reporter Reporter // reporter is set for a push.
}

// After these errors of Replicate, the log has the same records as before.
var (
	ErrUnfit     = errors.New("the leader's answer does not fit this log") // It cannot be true, or is damaged.
	ErrWouldWait = errors.New("the response has to wait for the disk")
)

// Replicate takes the step that follower.Decide chooses for a response. It may wait for the disk, and callers of one
// partition take turns. After an error, asking again may help unless Err is set.
func (p *Partition) Replicate(r Replicated) error {
	_, err := p.replicate(&r)
	return err
}

func (p *Partition) replicate(r *Replicated) (follower.Action, error) {
	var a after
	p.takeTurn()
	start := p.log.Start()
	step := p.decide(r, false)
	err := p.takeStep(step, r, &a)
	p.mu.Lock()
	if p.log.Start() != start { // A consumer may wait at an offset that is gone.
		a.wake = p.mu.readers.TakeAll(a.wake)
	}
	p.detectChangesLocked(&a)
	p.mu.Unlock()
	p.endTurn()
	p.finish(&a)
	return step.Action, err
}

// decide collects the facts for follower.Decide. The caller holds the turn, so the role and the log end stay as they are.
func (p *Partition) decide(r *Replicated, hasRewound bool) follower.Step {
	p.mu.Lock()
	x, ledger := &p.mu.following, p.log.Ledger()
	f := follower.Facts{IsFollowing: p.mu.role == follows, IsRemoving: x.cutting, Failure: p.mu.failed, Epoch: p.mu.epoch, Leader: x.leader,
		IsElectable: x.electable, Forced: x.forced, HasMatched: x.rules.HasMatched(), HasRewound: hasRewound,
		IsPageCached: p.IsPageCached(), Log: history{p.log}, Start: p.log.Start(), HighWatermark: x.rules.HighWatermark(),
		Cleaned: ledger.Cleaned, SupersedeEnd: ledger.SupersedeEnd, Reaped: ledger.Reaped}
	f.LastEpoch, f.End = p.log.Tail()
	if p.mu.reaping != nil {
		f.Origin = p.mu.reaping.origin
	}
	p.mu.Unlock()
	p.planted.bendFacts(&f, r)
	f.MustStoreFirst = p.lacksDates(r) || p.postponesRoll(r)
	return p.planted.bendStep(follower.Decide(&f, &r.Response))
}

func (p *Partition) takeStep(step follower.Step, r *Replicated, a *after) error {
	if r.NoWait && step.WaitsForDisk() {
		return ErrWouldWait
	}
	if step.Origin != (follower.Origin{}) {
		p.mu.Lock()
		p.tombstonesLocked().origin = step.Origin
		p.mu.Unlock()
	}
	if err := p.inherit(step, r); err != nil {
		return p.unfit(r.From, err)
	}
	switch step.Action {
	case follower.Ignore:
		return step.Err
	case follower.Refuse:
		return p.unfit(r.From, step.Err)
	case follower.ReportLoss:
		a.missed = r.Told.Reaped
		return step.Err
	case follower.GoOffline:
		p.mu.Lock()
		p.failLocked(step.Err)
		p.mu.Unlock()
		return fmt.Errorf("%s-%d: %w", p.Topic(), p.id.Partition, step.Err)
	case follower.Append:
		return p.appendResponse(step, r, a)
	case follower.Rewind:
		r.Records = r.Records[:step.BatchSize]
		if err := record.Verify(r.Records); err != nil {
			return p.unfit(r.From, err)
		}
		if err := p.remove(step, r, a); err != nil {
			return err
		}
		r.From = p.log.End()
		return p.takeStep(p.decide(r, true), r, a)
	}
	return p.remove(step, r, a)
}

// inherit gives the log the producers and the epochs with which a step lets it begin anew.
func (p *Partition) inherit(step follower.Step, r *Replicated) error {
	var producers, epochs []byte
	switch step.Action {
	case follower.Restart:
		producers, epochs = r.Producers, r.Epochs
	case follower.Rewind:
		epochs = p.log.EpochsUpTo(step.To)
	case follower.Reopen:
	default:
		return nil
	}
	if step.KeepsProducers {
		producers = p.log.ProducersBelow(step.To)
	}
	return p.log.Inherit(step.To, producers, epochs)
}

// remove carries out every step that truncates or empties a follower's log. Nothing is fetched or submitted to the
// journal while `cutting` is set. The caller holds the turn.
func (p *Partition) remove(step follower.Step, r *Replicated, a *after) error {
	p.mu.Lock()
	x, end, inSync := &p.mu.following, p.log.End(), p.mu.following.copies
	x.cutting = true
	p.mu.Unlock()
	defer p.coverLate()

	// A copy can take minutes, so the turn is given back for it: the metadata of all partitions would wait. No other
	// copy begins before this one has its cut.
	copies := step.Action.Truncates() && step.Action != follower.Truncate
	if copies {
		p.endTurn()
		p.keeping.Take()
		defer p.keeping.End()
	}
	var err error
	cut := func() error { return p.storage.Cut(p.log, step.To) }
	switch step.Action {
	case follower.SetAside:
		err = p.storage.SetAside(p.log, step.To, r.Blind.IsRestore(p.log.Ages().LastAppend()))
	case follower.Surrender, follower.Reopen, follower.Rewind: // An empty log has nothing to copy, but its high watermark goes down.
		cut, err = p.storage.Surrender(p.log, step.To)
	case follower.Recopy:
		cut, err = p.storage.Renew(p.log, r.Epoch, inSync)
	case follower.Restart:
		cut = func() error { return p.storage.Restart(p.log, step.To) }
	}
	if copies { // Nothing is cut if the copy has failed, or if the role or the log has changed meanwhile.
		p.takeTurn()
		p.mu.Lock()
		goOn := err == nil && p.mu.role == follows && p.mu.epoch == r.Epoch && p.log.End() == end
		if p.mu.epoch == r.Epoch {
			x.cutting = goOn
		}
		p.mu.Unlock()
		if _, corrupt := errors.AsType[*log.CorruptionError](err); corrupt {
			p.tellUnreadable(err)
		}
		if !goOn {
			return err
		}
	}
	if err == nil {
		err = cut()
	}
	if step.Action.Truncates() {
		p.tellUnreadable(err) // Corruption may hide where to cut.
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	x.cutting = false
	p.noteRemovalLocked(step, end, err, a)
	return err
}

// noteRemovalLocked adjusts the replica's offsets to what a step has left of a log that ended at `end`.
func (p *Partition) noteRemovalLocked(step follower.Step, end kafka.Offset, err error, a *after) {
	x := &p.mu.following
	lowerHighWatermark := func(to kafka.Offset) {
		x.rules.Surrendered(to)
		p.mu.high, p.mu.noted = min(p.mu.high, to), min(p.mu.noted, to)
	}
	switch now := p.log.End(); {
	case step.Action.Truncates(): // Also after an error, because records may be gone.
		p.mu.durable = min(p.mu.durable, now)
		if now < end {
			p.mu.lastCut = &Cut{Epoch: p.mu.epoch, To: now, From: end}
			p.flow.cut.Add(int64(end - now))
		}
		if now < end && step.Action != follower.Truncate {
			lowerHighWatermark(now)
		}
	case err != nil:
	case step.Action == follower.Restart:
		p.mu.durable, a.progressed = step.To, true // If the leader has no record, no flush would report it.
		x.rules.Restarted(step.To)
	default:
		p.mu.durable = now // It is below step.To if that offset lay inside a batch.
		lowerHighWatermark(now)
	}
	if err != nil && p.log.Err() != nil {
		p.failLocked(err)
	}
}

// appendResponse carries out follower.Append. If one batch is unfit, none is appended.
func (p *Partition) appendResponse(step follower.Step, r *Replicated, a *after) error {
	if step.SupersedeEnd > 0 || step.Reaped > 0 {
		inherit := func(own compaction.Ledger) compaction.Ledger { return own.Inherit(step.SupersedeEnd, step.Reaped) }
		if err := p.log.ChangeLedger(inherit); err != nil {
			return err
		}
	}
	defer p.forgetReceived()
	if err := p.examine(r, step.Clips); err != nil {
		return err
	}
	// Before the records: a log that lacks a trim must not grow longer than those that have it,
	// or a recovery election would prefer it. And a full disk, which takes no records, needs it most.
	if err := p.followStart(step.To); err != nil {
		return err
	}
	if p.postponesRoll(r) {
		if err := p.log.AllowRoll(); err != nil {
			return err
		}
	}
	if p.lacksDates(r) {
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
	if r.IsPushed && len(r.Records) > 0 {
		p.mu.following.reporter = r.reporter
	}
	err := p.takeOverLocked(r, a)
	if !r.IsPushed {
		p.noteHorizonLocked(r.Told)
		p.mu.following.leaderBlind, p.mu.following.knowsLeaderBlind = r.Blind, true
		lastEpoch, end := p.log.Tail()
		p.mu.blind = p.mu.blind.AfterFetch(r.Blind, r.EndsBlindSpot(end, lastEpoch, p.mu.following.electable))
	}
	p.mu.Unlock()
	if err != nil {
		return err
	}
	return p.followStart(step.To) // It may lie inside the first batch.
}

// followStart raises a follower's log start offset, but not beyond its log end.
func (p *Partition) followStart(start kafka.Offset) error {
	start = min(start, p.log.End())
	if start <= p.log.Start() {
		return nil
	}
	if p.isListenedTo() { // This replica may be the leader when a share group next checks for missed records.
		p.log.SkippedOffsets().BeforeRemoval(start)
	}
	return p.log.SetStart(start)
}

// lacksDates reports whether the dates have to be stored before the records are appended.
func (p *Partition) lacksDates(r *Replicated) bool {
	if !r.Dates.IsKnown() {
		return false
	}
	h, err := record.ParseHeader(r.Records)
	return err == nil && p.log.Ages().MustStore(r.Dates, h.MaxTimestamp, p.outward.appendTime(p.clock.Now()))
}

// postponesRoll reports whether the records begin a segment of the leader, and this log would add them to a segment of deleted records.
// Those would then stay on disk as long as the new ones.
func (p *Partition) postponesRoll(r *Replicated) bool {
	return len(r.Records) > 0 && r.Dates.IsKnown() && r.Dates.Base == r.From && p.log.PostponesRoll()
}

// receivedKeep is how many headers are kept room for between two answers: there may be many partitions.
const receivedKeep = 64

func (p *Partition) forgetReceived() {
	if cap(p.received) > receivedKeep {
		p.received, p.receivedSums = nil, nil
	}
}

// examine verifies the batches of an answer and lists them in p.received and p.receivedSums.
// See follower.Step for `clips`.
func (p *Partition) examine(r *Replicated, clips bool) error {
	p.received, p.receivedSums = p.received[:0], p.receivedSums[:0]
	next, epoch := r.From, max(p.log.LastEpoch(), 0)
	for b := r.Records; len(b) > 0; {
		var sums log.Sums
		h, err := record.ParseHeader(b)
		if err == nil {
			batch := b[:min(len(b), h.Size())]
			sums = p.log.Sum(batch, len(r.Records)-len(b))
			err = record.VerifySummed(batch, sums.Batch)
		}
		if err == nil && clips {
			clips = false
			if _, err = record.AppendEmpty(b[:0], r.From, h.End(), h.LeaderEpoch); err == nil {
				continue // The shorter filler has replaced it.
			}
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
		p.receivedSums = append(p.receivedSums, sums)
		next, epoch, b = h.End(), h.LeaderEpoch, b[h.Size():]
	}
	return nil
}

func (p *Partition) unfit(at kafka.Offset, cause error) error {
	return fmt.Errorf("replicate %s-%d at %d: %w: %w", p.Topic(), p.id.Partition, at, ErrUnfit, cause)
}

// takeOverLocked appends what was examined, and moves the high watermark.
func (p *Partition) takeOverLocked(r *Replicated, a *after) error {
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
func (p *Partition) appendReceivedLocked(r *Replicated) error {
	if len(p.received) > 0 && p.storage.Full() && !(diskReserve{p}).mayAppend(r) {
		return fmt.Errorf("replicate %s-%d: the disk is below its reserve: %w", p.Topic(), p.id.Partition, log.ErrNoSpace)
	}
	c, now := p.config.Load(), p.outward.appendTime(p.clock.Now())
	data, appendRun := r.Records, p.log.AppendUncached
	if p.servesConsumers() {
		appendRun = p.log.AppendReplica
	}
	for headers, sums := p.received, p.receivedSums; len(headers) > 0; {
		n, size := 1, headers[0].Size()
		for n < len(headers) && int64(size+headers[n].Size()) <= c.SegmentBytes {
			size += headers[n].Size()
			n++
		}
		span, err := appendRun(data[:size], headers[:n], now, r.Dates, sums[:n]...)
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
		data, headers, sums = data[size:], headers[n:], sums[n:]
	}
	return nil
}
