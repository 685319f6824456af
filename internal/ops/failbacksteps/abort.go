package failbacksteps

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/protocol/kafka"
)

// AbortPlan is what aborting a failback would do, or has done. Aborting reopens the local topics for writes.
type AbortPlan struct {
	Link string `json:"link"`
	// Topics names the topics that are reopened, by this run or an earlier one. Returned names those among them
	// whose failback had finished.
	Topics   []string `json:"topics"`
	Returned []string `json:"returned,omitzero"`
	// Present is the number of the topics' records that the source has received and keeps, or -1 if the source was
	// not queried.
	Present int64 `json:"present"`
	Open    bool  `json:"open"`

	topics []mirrorcall.Topic
}

// PlanAbort plans reopening the topics, and changes nothing. Topics whose failback has finished are included only
// with force, because their clients may already be writing at the source.
func (w Failback) PlanAbort(ctx context.Context, force bool) (AbortPlan, error) {
	o := AbortPlan{Link: w.Link.Name, Topics: []string{}, Present: -1}
	_, chosen, err := w.promoted(ctx)
	if err != nil {
		return o, err
	}
	for _, t := range chosen {
		if hasFailedBack(t) {
			o.Returned = append(o.Returned, t.Name)
		}
		if t.Failback.Phase != "" && (force || !hasFailedBack(t)) {
			o.topics, o.Topics = append(o.topics, t), append(o.Topics, t.Name)
		}
	}
	if !force && len(o.Returned) > 0 && (len(o.topics) == 0 || !w.Topics.IsAll()) {
		return o, failure.WithFix(fmt.Errorf("topic %s has gone back, and its clients may be writing at the source", o.Returned[0]),
			"To move it forward again, copy it anew. If the source is lost, --force opens it without what was written there.")
	}
	if !force {
		o.Returned = nil
	}
	return o, nil
}

// Abort reopens the local topics for writes. It first records which of their records the source already has, so
// that the link does not mistake those for late writes. The records stay at the source, and a later failback
// continues after them.
func (w Failback) Abort(ctx context.Context, o *AbortPlan) error {
	if len(o.topics) == 0 {
		return nil
	}
	var ends failbackEnds
	if w.Source != nil {
		if err := w.retry(ctx, func() (err error) {
			ends, o.Present, err = w.presentEnds(ctx)
			return err
		}); err != nil {
			return failure.WithFix(err, "Nothing was changed. Without the source's address, the topics are opened all the same.")
		}
	}
	if err := w.step(ctx, mirrorcall.FailbackStep{To: mirrorcall.Reopened, Force: len(o.Returned) > 0}, o.topics, ends); err != nil {
		return err
	}
	waits, err := w.Link.Await(ctx, func() (string, error) { return w.stillClosed(ctx, o.topics) })
	if err == nil && waits != "" {
		err = fmt.Errorf("after %s, %s", w.Link.Wait, waits)
	}
	if o.Open = err == nil; err != nil {
		return failure.WithFix(fmt.Errorf("the topics are opened, but not ready for clients: %w", err),
			"`holdfast cluster health` says what is wrong. Run the command again before you start clients.")
	}
	return nil
}

// presentEnds returns, for each partition, how far the source's records are verified to be copies of the local
// records, and the total number of such records.
func (w Failback) presentEnds(ctx context.Context) (ends failbackEnds, present int64, _ error) {
	s, err := w.takeSnapshot(ctx, false)
	if err != nil {
		return nil, 0, err
	}
	if len(s.obstacles) > 0 {
		return nil, 0, mirrorsource.Errorf(s.obstacles[0].Cause, "%s", s.obstacles[0])
	}
	s.logs = w.Link.LocalLogs(ctx, s.topics)
	parts := slices.DeleteFunc(s.parts(), func(x part) bool {
		return x.topic.Failback.Phase == "" ||
			int(x.index) >= len(x.topic.Failback.Epochs)
	})
	found, failures, bases := make([]failback.End, len(parts)), make([]error, len(parts)), make([]kafka.Offset, len(parts))
	fanout.Each(len(parts), partitionsAtOnce, func(i int) {
		p := w.partition(ctx, &s, parts[i])
		bases[i] = p.Base
		found[i], failures[i] = p.Present()
	})
	ends = failbackEnds{}
	for i, x := range parts {
		if failures[i] != nil && permanentError(failures[i]) == nil {
			return nil, 0, failures[i]
		}
		ends.add(x.topic.Name, found[i])
		present += int64(found[i].There - bases[i])
	}
	return ends, present, nil
}

// stillClosed describes a broker or leader that would still refuse a write, or returns "". The command must wait
// for these, because clients do not retry such a write.
func (w Failback) stillClosed(ctx context.Context, opened []mirrorcall.Topic) (waits string, _ error) {
	status, err := w.Link.Status(ctx)
	if err != nil {
		return "", err
	}
	var topics []mirrorcall.Topic
	for _, t := range opened {
		now, err := current(status, t)
		if err != nil || now.Failback.IsClosed() {
			return fmt.Sprintf("topic %s is still closed for a broker, or was closed again", t.Name), err
		}
		topics = append(topics, now)
	}
	_, waits, err = w.leaders(ctx, topics)
	return waits, err
}
