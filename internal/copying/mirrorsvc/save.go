package mirrorsvc

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsalvage"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/producer"
)

const (
	// saveFor is how long one Save call works on a chunk of late records. The next call continues with the same
	// chunk.
	saveFor = 5 * time.Second
	// savePause is the pause between two checks while local records wait to be committed.
	savePause = 10 * time.Millisecond
	scanBytes = 1 << 20
)

// saveTask appends a chunk of late records (written at the source after the promotion) to a partition that this
// broker leads. A broker runs one saveTask at a time.
type saveTask struct {
	*mirrorsalvage.Chunk
	of    controller.PartitionRange // the part of the late range that was open when the task began
	p     *partition.Partition
	epoch kafka.LeaderEpoch
	// first is the lowest local offset whose record can affect which late records are saved. seen is the offset up
	// to which the local log has been read.
	first, seen kafka.Offset
	// An earlier saveTask may have appended late records at the local offsets [resume, began).
	resume, began kafka.Offset
	// Late records below this source offset may have been saved before the source's log was last truncated.
	maybeSavedBelow kafka.Offset
}

// saveHere runs on the partition's leader and appends the first late records of the call's range to the local log.
// If the work does not finish within saveFor, the result says what it waits for, and the next call continues.
func (s *Service) saveHere(ctx context.Context, from Source, call mirrorcall.Call) (step mirrorcall.SaveProgress, err error) {
	var x *saveTask
	select {
	case x = <-s.saveSlot:
		defer func() { s.saveSlot <- x }()
	case <-ctx.Done():
		return step, ctx.Err()
	}
	t, _, err := calledPartition(s.o.Quorum.Image(), call)
	if err != nil || len(call.Losses) != 1 || t.Mirror.IsCopying() {
		return step, errors.Join(err, mirrorsource.Errorf(mirrorsource.Missing, "the call names no late records of a promoted topic"))
	}
	want, isOpen := stillOpen(t, rangeOf(call.Losses[0]))
	if !isOpen {
		return mirrorcall.SaveProgress{Next: call.Losses[0].To}, nil
	}
	if x == nil || x.of != want || x.p.Offsets().Epoch != x.epoch {
		if x, step, err = s.beginSave(ctx, from, t, want, call.DryRun); x == nil {
			return step, err
		}
	}
	waits, err := x.advance(ctx, s.o.Clock)
	if err == nil && waits != "" {
		return mirrorcall.SaveProgress{Next: want.From, Seen: x.seen, IsReading: x.seen < x.began, WaitsFor: waits}, nil
	}
	done := x
	if x = nil; err != nil {
		return step, err
	}
	want.To = done.To
	want.Sentinel.End, want.Sentinel.Sum = done.Last()
	_, err = s.submit(ctx, controller.SettleRanges{Ranges: []controller.PartitionRange{want}, State: meta.RangeSaved})
	return mirrorcall.SaveProgress{Next: done.To, Saved: done.Saved, Present: done.Present, Superseded: done.Superseded}, err
}

// stillOpen returns the first part of a late range that has not been saved or accepted meanwhile, and whether there
// is such a part.
func stillOpen(t *meta.Topic, r controller.PartitionRange) (controller.PartitionRange, bool) {
	for _, x := range t.LossRangesOf(r.ID.Partition).List {
		if r.ID.TopicID == t.ID && x.Cause == r.Cause && x.Cause.IsAtSource() && x.State == meta.RangeOpen && r.From < x.To &&
			x.From < r.To {
			r.From, r.To, r.Recreated = max(r.From, x.From), min(r.To, x.To), t.LossRangesOf(r.ID.Partition).Recreated
			return r, true
		}
	}
	return r, false
}

// beginSave fetches the first late records of a range from the source, and returns a task that appends them. If
// there is nothing to append, the task is nil and `step` is the complete result.
func (s *Service) beginSave(ctx context.Context, from Source, t *meta.Topic, r controller.PartitionRange,
	dryRun bool) (_ *saveTask, step mirrorcall.SaveProgress, _ error) {
	p, code := s.o.Broker.ByID(t.ID, r.ID.Partition)
	if code != kafka.ErrNone {
		return nil, step, code
	}
	o, ranges := p.Offsets(), t.LossRangesOf(r.ID.Partition)
	target := mirrorsalvage.Target{Partition: kafka.TopicPartition{Topic: t.Name, Partition: r.ID.Partition},
		Promoted: max(0, t.Mirror.End(r.ID.Partition)), IsCompacted: p.Config().Compact, Rewinds: ranges.Rewinds,
		KeepsTimes: !p.Config().LogAppendTime}
	failedBack, hasFailedBack := t.Mirror.FailbackEndOf(r.ID.Partition)
	if back := t.Mirror.Failback; back != nil {
		target.FailbackProducer, target.FailedBackBelow = &back.Producer, failedBack.Here
	}
	x := &saveTask{Chunk: &mirrorsalvage.Chunk{Target: target}, of: r, p: p, epoch: o.Epoch, first: r.From,
		resume: minKnownOffset(ranges.SavingFrom, o.LogEnd), began: o.LogEnd, maybeSavedBelow: ranges.UnverifiedBelow}
	// Records that survived a truncation of the source's log may have been saved already, so scan from the
	// promotion on.
	if ranges.Rewinds > 0 && target.KeepsTimes {
		x.resume = min(x.resume, target.Promoted)
	}
	if target.IsCompacted {
		x.first = firstPossiblyNewer(ranges, target.Promoted)
		// All local records that were failed back are older than these late records.
		if hasFailedBack && !failedBack.IsLost && x.first == target.Promoted && r.From >= failedBack.There {
			x.first = max(x.first, failedBack.Here)
		}
	}
	if x.mayRepeat() && !dryRun {
		return s.leaveUncertain(ctx, r, x.maybeSavedBelow)
	}
	if err := x.checkKeysKnown(); err != nil || dryRun {
		return nil, mirrorcall.SaveProgress{Next: r.From}, err
	}
	f, start, err := s.fetchLate(ctx, from, t, r)
	switch {
	case err != nil:
		return nil, step, err
	case start > r.From:
		return nil, mirrorcall.SaveProgress{Next: min(start, r.To), Gone: true}, nil
	case f.OutOfRange, f.End != kafka.NoOffset && f.End <= start:
		return nil, mirrorcall.SaveProgress{Next: r.To, Gone: true}, nil
	}
	var unread *mirrorsource.Error
	if x.Chunk, unread = mirrorsalvage.NewChunk(target, f, r.From, r.To); unread != nil {
		return nil, step, unread
	}
	if x.To == r.From {
		return nil, mirrorcall.SaveProgress{Next: r.From, WaitsFor: emptyFetchReason(f, start)}, nil
	}
	if _, err := s.submit(ctx, controller.NoteSaving{ID: r.ID, From: o.HighWatermark}); err != nil {
		return nil, step, err
	}
	x.seen = min(x.first, x.resume)
	return x, step, nil
}

// mayRepeat reports whether records of the range may have been saved before and can no longer be recognized in the
// local log, so that saving could duplicate them.
func (x *saveTask) mayRepeat() bool {
	return x.of.From < x.maybeSavedBelow && (!x.KeepsTimes || x.p.Offsets().LogStart > x.Promoted ||
		x.p.Log().CompactionState().SupersedeEnd > x.Promoted)
}

// leaveUncertain closes the part of a late range below the offset `below` without saving it, and stores that part
// as uncertain for an operator to resolve.
func (s *Service) leaveUncertain(ctx context.Context, r controller.PartitionRange, below kafka.Offset) (*saveTask,
	mirrorcall.SaveProgress, error) {
	r.To = min(r.To, below)
	err := s.storeRanges(ctx, []controller.PartitionRange{{ID: r.ID, Cause: meta.RangeUncertain, From: r.From, To: r.To}})
	if err == nil {
		_, err = s.submit(ctx, controller.SettleRanges{Ranges: []controller.PartitionRange{r}, State: meta.RangeAccepted})
	}
	return nil, mirrorcall.SaveProgress{Next: r.To, Uncertain: true}, err
}

// firstPossiblyNewer returns the first local offset whose record may be newer than a late record: the promotion's
// end offset, or a lower offset from which the source has lost records.
func firstPossiblyNewer(ranges meta.LossRanges, promoted kafka.Offset) kafka.Offset {
	for _, r := range ranges.List {
		if r.Cause == meta.RangeLate {
			promoted = min(promoted, r.From)
		}
	}
	return promoted
}

func (s *Service) fetchLate(ctx context.Context, from Source, t *meta.Topic,
	r controller.PartitionRange) (mirrorsource.Fetched, kafka.Offset, error) {
	id := t.Mirror.SourceID
	if r.Cause == meta.RangeRecreated {
		id = r.Recreated
	}
	return s.fetchOnce(ctx, from, id, mirrorcall.Call{Link: t.Mirror.Link, Topics: []string{t.Name}, Partition: r.ID.Partition,
		From: r.From})
}

func emptyFetchReason(f mirrorsource.Fetched, from kafka.Offset) string {
	if f.Stable != kafka.NoOffset && f.Stable <= from {
		return "a transaction at the source is open"
	}
	return "the source sends no records, although it has more"
}

// checkKeysKnown returns an error if a compacted log may have lost the evidence that a key was written or deleted
// locally after the promotion.
func (x *saveTask) checkKeysKnown() error {
	switch l := x.p.Log(); {
	case !x.IsCompacted:
		return nil
	case l.CompactionState().Reaped > x.first:
		return mirrorsource.Errorf(mirrorcall.KeysUnknown,
			"compaction may have removed tombstones here since the promotion, so deleted keys could return")
	case x.p.Offsets().LogStart > max(x.first, x.Promoted):
		return mirrorsource.Errorf(mirrorcall.KeysUnknown, "records since the promotion are deleted here, so older values could win")
	}
	return nil
}

// advance appends the task's late records and waits until they are committed. If saveFor elapses first, it returns
// a description of what it is still waiting for.
func (x *saveTask) advance(ctx context.Context, now clock.Clock) (waits string, _ error) {
	for began := now.Now(); now.Since(began) < saveFor; {
		o := x.p.Offsets()
		if !o.Leading || o.Epoch != x.epoch {
			return "", mirrorsource.Errorf(mirrorsource.NoLeader, "the partition has a new leader here")
		}
		before, err := x.seen, error(nil)
		switch batch, appended, unbuilt := x.batchIfSeen(o); {
		case unbuilt != nil:
			err = unbuilt
		case batch != nil:
			waits, err = "producers here leave no gap between two writes", x.append(batch, appended)
		case x.seen < o.LogEnd && x.HasDue():
			waits, err = "records here are being read, or wait for their commit", x.scan(ctx, o)
		case o.HighWatermark >= min(x.seen, o.LogEnd):
			return "", nil
		default:
			waits = "the followers here have not stored the records yet"
		}
		if err != nil {
			return "", err
		}
		if x.seen == before && !clock.Wait(ctx, now, savePause, nil) {
			return "", ctx.Err()
		}
	}
	return waits, nil
}

// batchIfSeen returns the next batch to append, once all local records that could affect the batch have been read.
// Until then it returns nil.
func (x *saveTask) batchIfSeen(o partition.Offsets) ([]byte, func(), error) {
	// Skip ahead: beyond this point only an earlier saveTask, which has ended, can have appended these records.
	if !x.IsCompacted && x.seen >= x.To && !x.HasFailbackRecords() {
		x.seen = max(x.seen, x.resume)
	}
	if x.seen < o.LogEnd && (x.IsCompacted || x.seen < x.began) {
		return nil, nil, nil
	}
	return x.Batch(x.seen)
}

// scan reads the next part of the local log and matches it against the late records. It stops before a record that
// affects a late record until that local record is committed or aborted.
func (x *saveTask) scan(ctx context.Context, o partition.Offsets) error {
	x.seen = max(x.seen, o.LogStart)
	if x.seen >= o.LogEnd {
		return nil
	}
	f, isDecided, err := x.read(ctx, o)
	if err != nil {
		return mirrorsource.Errorf(mirrorsource.Failed, "read the partition here at offset %d: %v", x.seen, err)
	}
	undecided := kafka.NoOffset
	end, unread := mirror.EachRecord(f, x.seen, o.LogEnd, func(r record.Record) bool {
		if isDecided {
			x.Observe(r)
		} else if undecided == kafka.NoOffset && x.IsAffectedBy(r) {
			undecided = r.Offset
		}
		return true
	})
	if unread != nil {
		return unread
	}
	if x.seen = minKnownOffset(end, undecided); x.mayRepeat() { // after this error, the next Save call starts a new task
		return mirrorsource.Errorf(mirrorsource.Failed, "records here were removed while they were read")
	}
	return x.checkKeysKnown()
}

func (x *saveTask) read(ctx context.Context, o partition.Offsets) (f mirrorsource.Fetched, isDecided bool, err error) {
	if x.seen < o.LocalStart { // The store has only committed records.
		f.Batches, err = x.p.ReadStore(ctx, x.seen, scanBytes)
		return f, true, err
	}
	if x.seen >= o.LastStable {
		f.Batches, err = readLog(x.p, x.seen, o.LogEnd, scanBytes)
		return f, false, err
	}
	result := x.p.ReadForBackup(partition.CopyRead{ReadRequest: partition.ReadRequest{From: x.seen, MaxBytes: scanBytes,
		MinOne: true, CurrentEpoch: x.epoch, LastFetchedEpoch: kafka.NoLeaderEpoch}, Committed: true})
	if result.Code != kafka.ErrNone {
		if now := x.p.Offsets(); now.LogStart <= x.seen && x.seen < now.LocalStart { // The records were evicted meanwhile.
			return x.read(ctx, now)
		}
		return f, true, result.Code
	}
	for _, aborted := range result.Aborted {
		f.Aborted = append(f.Aborted, mirrorsource.Aborted(aborted))
	}
	f.Batches, err = batchesIn(result.Range)
	return f, true, err
}

// append appends a batch of late records. In a compacted topic the append succeeds only if the log still ends where
// the scan ended, because a client may have written one of the keys since.
func (x *saveTask) append(batch []byte, appended func()) error {
	r := partition.AppendRequest{Records: batch, Internal: &producer.Internal{Epoch: x.epoch}, Asked: -1, Wait: partition.WaitISR}
	if x.IsCompacted {
		r.Internal.At = new(x.seen)
	}
	switch result := x.p.Append(r); result.Code {
	case kafka.ErrNone:
		appended()
		x.seen = result.Receipt.End
	case kafka.ErrOffsetOutOfRange:
	default:
		return refusalOf(result)
	}
	return nil
}
