package mirrorsvc

import (
	"context"
	"math"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/failback"
)

// failbackCheckEvery is how long the result of a failbackCheck stays valid. The check is repeated even if the
// source's end offset is unchanged, because retention and compaction remove records without changing it.
const failbackCheckEvery = time.Minute

// failbackCheck records whether the source still has the last record that a failback wrote to it. A source that
// comes back with an older disk may leave this cluster with the only copy, and reuses those offsets for other
// records.
type failbackCheck struct {
	of      failbackCheckInput
	verdict failback.Verdict
	at      time.Time
}

type failbackCheckInput struct {
	sourceEnd
	isGone  bool
	stored  meta.FailbackEnd
	attempt int64
}

// checkInput returns the current state that a failbackCheck would be based on. isAny is false if there is nothing
// to check.
func (p *promotedPartition) checkInput() (_ failbackCheckInput, isAny bool) {
	stored, _ := p.topic.Mirror.FailbackEndOf(p.id.Partition)
	if stored.There == 0 || p.topic.Mirror.Failback.Phase == meta.FailingBack || !p.isGone && p.absent == nil && p.now == noEnd {
		return failbackCheckInput{}, false
	}
	return failbackCheckInput{p.now, p.isGone, stored, p.topic.Mirror.Failback.Attempt}, true
}

func (p *promotedPartition) isFailbackChecked() bool {
	e, isAny := p.checkInput()
	e.stored.IsLost = p.failbackCheck.of.stored.IsLost // ignore IsLost, because the check itself changes that field
	return !isAny || e == p.failbackCheck.of
}

func (p *promotedPartition) isVerdictOld(now time.Time) bool {
	_, isAny := p.checkInput()
	return isAny && now.Sub(p.failbackCheck.at) >= failbackCheckEvery
}

func (k *linkController) checkFailback(ctx context.Context, from Source, p *promotedPartition) (err error) {
	o, j := k.sourcePartitionOf(from, p), failbackCheck{verdict: failback.Lost, at: k.s.o.Clock.Now()}
	j.of, _ = p.checkInput()
	p.failbackCheck = failbackCheck{}
	switch e := j.of.stored; {
	case p.isGone:
	case p.absent != nil:
		return p.absent
	default:
		j.verdict, err = o.checkEnd(ctx, failback.End{There: e.There, Last: e.Last, Sum: e.Sum}, p.now.offset)
	}
	if err == nil {
		err = k.storeVerdict(ctx, p, j)
	}
	// For a topic that still accepts writes, the search for late records maintains the sentinel record.
	if err == nil && p.topic.Mirror.IsClosed() {
		err = k.updateFailbackSentinel(ctx, o, p, j)
	}
	if err == nil {
		p.failbackCheck = j
	}
	return err
}

// updateFailbackSentinel maintains a sentinel record, which proves that the source's log is unchanged, once the
// source has removed the last failed-back record. If that record or the sentinel disappeared during an
// interruption, the source may have lost the failed-back records first, so their offsets are stored as uncertain.
func (k *linkController) updateFailbackSentinel(ctx context.Context, o sourcePartition, p *promotedPartition, j failbackCheck) error {
	e, w := j.of.stored, p.topic.LossRangesOf(p.id.Partition).Sentinel
	first, deleted := max(0, p.topic.Mirror.End(p.id.Partition)), meta.SentinelRecord{End: e.There}
	switch {
	// The stored sentinel may be left over from an earlier failback attempt, so it is replaced.
	case j.verdict == failback.Kept && w.End >= e.There && first < e.There:
		p.isInterrupted = false
		return o.storeSentinel(ctx, meta.SentinelRecord{End: e.Last + 1, Sum: e.Sum})
	case j.verdict != failback.Unknown, first >= e.There, e.IsLost, w == deleted:
		p.isInterrupted = false
		return nil
	}
	next, start, err := o.lastRecord(ctx, e.There-1, p.now.offset)
	verdict := failback.Unknown
	if err == nil && w.End >= e.There {
		verdict, err = o.verifySentinel(ctx, w, p.now.offset)
	}
	// The source may also have restarted during this poll.
	if err == nil && verdict != failback.Kept && (p.isInterrupted || o.from.Dials() != k.promoted.dials) {
		err = k.s.storeRanges(ctx, []controller.PartitionRange{{ID: p.id, Cause: meta.RangeUncertain, From: first, To: e.There}})
	}
	switch {
	case err != nil:
		return err
	case start >= e.There, next.End == 0: // The source has no failed-back record left that it could lose.
		next = deleted
	// Keep the stored sentinel, because storing a new one at each poll would flood the metadata log.
	case verdict == failback.Kept:
		next = w
	}
	p.isInterrupted = false
	return o.storeSentinel(ctx, next)
}

// storeVerdict stores in the metadata whether the source has lost the failed-back records. After a loss, the late
// records at higher offsets count as new again, because the source may also have lost the records that were saved
// from those offsets.
func (k *linkController) storeVerdict(ctx context.Context, p *promotedPartition, j failbackCheck) error {
	isLost := j.verdict == failback.Lost
	if j.verdict == failback.Unknown || isLost == j.of.stored.IsLost {
		return nil
	}
	if isLost && !p.isGone {
		behind := controller.PartitionRange{ID: p.id, Cause: meta.RangeLate, From: j.of.stored.There, To: math.MaxInt64}
		if err := k.storeRewound(ctx, []controller.PartitionRange{behind}); err != nil {
			return err
		}
	}
	_, err := k.s.submit(ctx, controller.VerifyFailback{Verdicts: []controller.FailbackVerdict{{ID: p.id, Attempt: j.of.attempt,
		IsLost: isLost}}})
	return err
}
