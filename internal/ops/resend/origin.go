package resend

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"holdfast/internal/ops/scan"
	"holdfast/internal/protocol/kafka"
)

const (
	// originFetchBytes is the size of a fetch that looks up the transaction of a job. Failed jobs may be far apart.
	originFetchBytes = 32 << 10
	// windowsMax limits the number of partitions whose last fetch a run remembers.
	windowsMax = 256
	// These are the timestamps with which ListOffsets asks for the log start offset and the high watermark.
	listStart, listEnd = -2, -1
)

// unknownOutcome means that the original record of a job cannot be read, so its transaction cannot be looked up.
const unknownOutcome = scan.Outcome(255)

// originTopic holds what a run knows about a topic from which jobs came.
type originTopic struct {
	id      string // id is empty if the topic does not exist, or was not described.
	isKnown bool   // isKnown is true if the topic was described, or is known not to exist.
	// readable holds the offsets of each partition that can be fetched. It is nil until the first lookup.
	readable map[int32]span
}

// batchOutcome is the transaction outcome of the batch with the offsets [from, end).
type batchOutcome struct {
	from, end   int64
	first, last kafka.Timestamp
	outcome     scan.Outcome
}

func (r *run) originOf(ctx context.Context, name string) *originTopic {
	if o := r.origins[name]; o != nil {
		return o
	}
	if len(r.origins) >= targetsMax {
		return &originTopic{readable: map[int32]span{}}
	}
	o := &originTopic{}
	r.origins[name] = o
	err := r.withTopic(ctx, name, func(_ context.Context, t *scan.Topic) error {
		o.id = kafka.TopicID(t.ID).String()
		return nil
	})
	o.isKnown = err == nil || isGone(err)
	return o
}

// readableOf returns the offsets that the user can fetch from each partition of a topic.
func (r *run) readableOf(ctx context.Context, name string) map[int32]span {
	o := r.originOf(ctx, name)
	if o.readable != nil {
		return o.readable
	}
	if o.readable = map[int32]span{}; o.id == "" {
		return o.readable
	}
	// The error is ignored, because the partitions that it concerns stay absent from the result.
	_ = r.withTopic(ctx, name, func(ctx context.Context, t *scan.Topic) (err error) {
		if !t.MayRead() {
			return nil
		}
		all := slices.Sorted(maps.Keys(t.Partitions))
		starts, ends := t.List(ctx, all, listStart), t.List(ctx, all, listEnd)
		for _, p := range all {
			if why := cmp.Or(starts[p].Err, ends[p].Err); why != nil {
				err = why
				continue
			}
			o.readable[p] = span{p, starts[p].Offset, ends[p].Offset}
		}
		return err
	})
	return o.readable
}

// batchAt returns the batch that has an offset of a partition, and false if that batch cannot be read.
func (r *run) batchAt(ctx context.Context, at topicPartition, offset int64) (batchOutcome, bool) {
	has := func(b batchOutcome) bool { return b.from <= offset && offset < b.end }
	readable := r.readableOf(ctx, at.topic)
	if s := readable[at.partition]; offset < s.from || offset >= s.end {
		return batchOutcome{}, false
	}
	if !slices.ContainsFunc(r.windows[at], has) {
		var batches []scan.Batch
		err := r.withTopic(ctx, at.topic, func(ctx context.Context, t *scan.Topic) (err error) {
			batches, err = scan.FetchBatches(ctx, t, t.At(at.partition, offset, originFetchBytes))
			return err
		})
		if err != nil && !isPermanent(err) { // Each further job of this partition would wait for the whole timeout again.
			delete(readable, at.partition)
		}
		if len(r.windows) >= windowsMax {
			clear(r.windows)
		}
		r.windows[at] = nil
		for _, b := range batches {
			r.windows[at] = append(r.windows[at],
				batchOutcome{int64(b.BaseOffset), int64(b.End()), b.BaseTimestamp, b.MaxTimestamp, b.Outcome})
		}
	}
	if i := slices.IndexFunc(r.windows[at], has); i >= 0 {
		return r.windows[at][i], true
	}
	return batchOutcome{}, false
}

// outcomeOf returns the outcome of the transaction that wrote the job of a dead letter, or unknownOutcome.
func (r *run) outcomeOf(ctx context.Context, l *deadLetter) scan.Outcome {
	if l.job.hasTimestamp && !l.job.isTransactional {
		return scan.NoTransaction
	}
	b, found := r.batchAt(ctx, l.origin, l.job.offset)
	// A mirrored or restored topic has another id, but the same batch at this offset. A recreated topic has a later one.
	at := l.job.timestamp
	hasSameTime := l.job.hasTimestamp && (at == b.last || b.first <= at && at <= b.last)
	if !found || r.isFromOtherTopic(ctx, l) && !hasSameTime {
		return unknownOutcome
	}
	return b.outcome
}

// transactionObstacle returns an obstacle if resending a job could turn an aborted record into a committed one. A
// dead letter that does not say whether its job was transactional gets no obstacle for an unknown outcome, because
// few jobs are. The plan counts such a dead letter in Report.Unchecked.
func (r *run) transactionObstacle(ctx context.Context, l *deadLetter) *obstacle {
	switch outcome := r.outcomeOf(ctx, l); {
	case outcome == scan.Aborted:
		return &obstacle{Uncommitted,
			"the job's transaction was aborted, and a resent job would count as committed: --force sends it anyway"}
	case outcome == scan.Open || outcome == scan.Unstable:
		return &obstacle{Uncommitted, "the job's transaction, or an earlier one in its partition, is still open: try again later"}
	case outcome == unknownOutcome && l.job.isTransactional:
		return &obstacle{Uncommitted, "the job's transaction may have been aborted, and its original record is deleted or cannot be " +
			"read: --force sends it anyway"}
	}
	return nil
}
