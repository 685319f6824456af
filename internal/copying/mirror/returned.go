package mirror

import (
	"context"
	"math"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/returns"
)

// judgeEvery is how long a verdict lasts: retention and compaction remove records, and leave the end as it is.
const judgeEvery = time.Minute

// judgement says whether the source still has the last record of a way back. One that returns with an older disk may have left
// this cluster with the only copy, and gives those offsets to other records.
type judgement struct {
	of      evidence
	verdict returns.Verdict
	at      time.Time
}

type evidence struct {
	sourceEnd
	isGone  bool
	stored  meta.ReturnedEnd
	attempt int64
}

// evidence is what a verdict would be about now, if there is anything to judge.
func (p *promoted) evidence() (_ evidence, isAny bool) {
	stored, _ := p.topic.Mirror.ReturnedEndOf(p.id.Partition)
	if stored.There == 0 || p.topic.Mirror.Return.Phase == meta.Returning || !p.isGone && p.absent == nil && p.now == noEnd {
		return evidence{}, false
	}
	return evidence{p.now, p.isGone, stored, p.topic.Mirror.Return.Attempt}, true
}

func (p *promoted) isJudged() bool {
	e, isAny := p.evidence()
	e.stored.IsLost = p.back.of.stored.IsLost // the verdict itself changes that
	return !isAny || e == p.back.of
}

func (p *promoted) isVerdictOld(now time.Time) bool {
	_, isAny := p.evidence()
	return isAny && now.Sub(p.back.at) >= judgeEvery
}

func (k *keeper) judgeReturned(ctx context.Context, from Source, p *promoted) (err error) {
	o, j := k.originalOf(from, p), judgement{verdict: returns.Lost, at: k.s.o.Clock.Now()}
	j.of, _ = p.evidence()
	p.back = judgement{}
	switch e := j.of.stored; {
	case p.isGone:
	case p.absent != nil:
		return p.absent
	default:
		j.verdict, err = o.judge(ctx, returns.End{There: e.There, Last: e.Last, Sum: e.Sum}, p.now.offset)
	}
	if err == nil {
		err = k.storeVerdict(ctx, p, j)
	}
	if err == nil && p.topic.Mirror.IsClosed() { // the witness of an open topic is the late search's
		err = k.vouchForReturned(ctx, o, p, j)
	}
	if err == nil {
		p.back = j
	}
	return err
}

// vouchForReturned keeps a witness for the returned records once the source has removed the last of them. If that record or
// the witness has gone during an interruption, the source may have lost the records first, and they are stored as uncertain.
func (k *keeper) vouchForReturned(ctx context.Context, o original, p *promoted, j judgement) error {
	e, w := j.of.stored, p.topic.LossRangesOf(p.id.Partition).Witness
	first, deleted := max(0, p.topic.Mirror.End(p.id.Partition)), meta.Witness{End: e.There}
	switch {
	case j.verdict == returns.Kept && w.End >= e.There && first < e.There: // it may be left of an earlier attempt
		p.isInterrupted = false
		return o.storeWitness(ctx, meta.Witness{End: e.Last + 1, Sum: e.Sum})
	case j.verdict != returns.Untold, first >= e.There, e.IsLost, w == deleted:
		p.isInterrupted = false
		return nil
	}
	next, start, err := o.lastRecord(ctx, e.There-1, p.now.offset)
	verdict := returns.Untold
	if err == nil && w.End >= e.There {
		verdict, err = o.judgeWitness(ctx, w, p.now.offset)
	}
	if err == nil && verdict != returns.Kept && p.isInterrupted {
		err = k.s.storeRanges(ctx, []controller.PartitionRange{{ID: p.id, Cause: meta.RangeUncertain, From: first, To: e.There}})
	}
	switch {
	case err != nil:
		return err
	case start >= e.There, next.End == 0: // none of them is left to lose
		next = deleted
	case verdict == returns.Kept: // a new one at each look would flood the metadata
		next = w
	}
	p.isInterrupted = false
	return o.storeWitness(ctx, next)
}

// storeVerdict also has the late records behind a lost one count as new: what was saved of those offsets may be gone, too.
func (k *keeper) storeVerdict(ctx context.Context, p *promoted, j judgement) error {
	isLost := j.verdict == returns.Lost
	if j.verdict == returns.Untold || isLost == j.of.stored.IsLost {
		return nil
	}
	if isLost && !p.isGone {
		behind := controller.PartitionRange{ID: p.id, Cause: meta.RangeLate, From: j.of.stored.There, To: math.MaxInt64}
		if err := k.storeRewound(ctx, []controller.PartitionRange{behind}); err != nil {
			return err
		}
	}
	_, err := k.s.submit(ctx, controller.JudgeReturned{Verdicts: []controller.ReturnedVerdict{{ID: p.id, Attempt: j.of.attempt,
		IsLost: isLost}}})
	return err
}
