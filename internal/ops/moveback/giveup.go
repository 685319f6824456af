package moveback

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/returns"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/kafka"
)

// Opening is what giving up a way back would do, or has done.
type Opening struct {
	Link string `json:"link"`
	// Topics are opened, or were by an earlier run. Returned of them had gone back.
	Topics   []string `json:"topics"`
	Returned []string `json:"returned,omitzero"`
	// Present is how many of their records the source has got, and keeps; -1: it was not asked.
	Present int64 `json:"present"`
	Open    bool  `json:"open"`

	topics []mirrorcall.Topic
}

// PlanOpening changes nothing. Topics that have gone back count only with force: their clients may be writing at the source.
func (w Way) PlanOpening(ctx context.Context, force bool) (Opening, error) {
	o := Opening{Link: w.Link.Name, Topics: []string{}, Present: -1}
	_, chosen, err := w.promoted(ctx)
	if err != nil {
		return o, err
	}
	for _, t := range chosen {
		if hasReturned(t) {
			o.Returned = append(o.Returned, t.Name)
		}
		if t.Back.Phase != "" && (force || !hasReturned(t)) {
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

// Open lets the topics take writes again. It first notes how far the source has their records, so that the link does not take those
// for late writes. They stay there, and a later way back goes on behind them.
func (w Way) Open(ctx context.Context, o *Opening) error {
	if len(o.topics) == 0 {
		return nil
	}
	var ends returnedEnds
	if w.Source != nil {
		if err := w.repeat(ctx, func() (err error) {
			ends, o.Present, err = w.presentEnds(ctx)
			return err
		}); err != nil {
			return failure.WithFix(err, "Nothing was changed. Without the source's address, the topics are opened all the same.")
		}
	}
	if err := w.step(ctx, mirrorcall.ReturnStep{To: mirrorcall.Reopened, Force: len(o.Returned) > 0}, o.topics, ends); err != nil {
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

// presentEnds go as far as the source's records are found to be those of this cluster.
func (w Way) presentEnds(ctx context.Context) (ends returnedEnds, present int64, _ error) {
	s, err := w.see(ctx, false)
	if err != nil {
		return nil, 0, err
	}
	if len(s.obstacles) > 0 {
		return nil, 0, source.Errorf(s.obstacles[0].Cause, "%s", s.obstacles[0])
	}
	parts := slices.DeleteFunc(s.parts(), func(x part) bool { return x.topic.Back.Phase == "" || int(x.index) >= len(x.topic.Back.Epochs) })
	found, failures, bases := make([]returns.End, len(parts)), make([]error, len(parts)), make([]kafka.Offset, len(parts))
	sideBySide(len(parts), func(i int) {
		p := w.partition(ctx, &s, parts[i])
		bases[i] = p.Base
		found[i], failures[i] = p.Present()
	})
	ends = returnedEnds{}
	for i, x := range parts {
		if failures[i] != nil && lasting(failures[i]) == nil {
			return nil, 0, failures[i]
		}
		ends.add(x.topic.Name, found[i])
		present += int64(found[i].There - bases[i])
	}
	return ends, present, nil
}

// stillClosed names a leader that would refuse a write. Clients do not repeat that.
func (w Way) stillClosed(ctx context.Context, opened []mirrorcall.Topic) (waits string, _ error) {
	status, err := w.Link.Status(ctx)
	if err != nil {
		return "", err
	}
	var topics []mirrorcall.Topic
	for _, t := range opened {
		now, err := current(status, t)
		if err != nil || now.Back.IsClosed() {
			return fmt.Sprintf("topic %s is still closed for a broker, or was closed again", t.Name), err
		}
		topics = append(topics, now)
	}
	_, waits, err = w.leaders(ctx, topics)
	return waits, err
}
