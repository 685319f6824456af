package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/mirrored"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

func lossesOf(topics []mirrorcall.Topic) []mirrorcall.Loss {
	list := []mirrorcall.Loss{}
	for _, t := range topics {
		list = append(list, t.Losses...)
	}
	return list
}

// Losses are the stored ranges of some topics. For a link that was removed, they are those of all topics without a link.
func (l Link) Losses(ctx context.Context, topics Choice) ([]mirrorcall.Loss, error) {
	asked, cancel := clock.Within(ctx, l.Conn.Clock, ops.AnswerMax)
	defer cancel()
	all, err := ops.Mirrors(asked, l.Conn, l.Name)
	switch {
	case err != nil:
		return nil, err
	case len(all.Links) > 0:
		return lossesOf(topics.here(all.Links[0])), nil
	case len(all.Unlinked) == 0:
		return []mirrorcall.Loss{}, l.Unknown(ctx)
	}
	l.tell("there is no link %s; these are the ranges of all topics whose links were removed", l.Name)
	return slices.DeleteFunc(all.Unlinked, func(x mirrorcall.Loss) bool { return !topics.has(x.Topic, source.Topic{}) }), nil
}

// Accept ends the warnings about these very ranges. One that has grown meanwhile stays open for the rest.
func (l Link) Accept(ctx context.Context, list []mirrorcall.Loss) error {
	for some := range slices.Chunk(list, controller.RangesAtOnce/2) {
		if _, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.Accept, Losses: some}); err != nil {
			return err
		}
	}
	return nil
}

// sourceEnds are those that the leaders have last heard.
func sourceEnds(t mirrorcall.Topic) (ends []kafka.Offset) {
	for _, p := range t.Partitions {
		ends = append(ends, p.SourceEnd)
	}
	return ends
}

// uncheckedOf says for each partition which of its records wait for an operator.
func uncheckedOf(list []mirrorcall.Loss) map[kafka.TopicPartition]*source.Error {
	all := map[kafka.TopicPartition]*source.Error{}
	for _, x := range list {
		if x.Cause == mirrorcall.Unchecked && x.IsOpen() {
			all[at(x.Topic, x.Partition)] = source.Errorf(mirrored.UncheckedRecords, "offsets %s: %s", mirrored.Offsets(x),
				mirrored.Meaning(x.Cause))
		}
	}
	return all
}

// Salvage is a range of late records, and what has become of it.
type Salvage struct {
	mirrorcall.Loss
	Compacted bool `json:"compacted,omitzero"`
	Saved     int  `json:"saved"`
	Present   int  `json:"present,omitzero"` // were here already
	// Superseded are the offsets of records that were left out, because their keys have a newer state here.
	Superseded []kafka.Offset `json:"superseded,omitzero"`
	// Gone counts the offsets that the source no longer has. They stay open.
	Gone int64 `json:"gone,omitzero"`
	// Uncertain counts the offsets that were left out, because they may have been saved before.
	Uncertain int64         `json:"uncertain,omitzero"`
	Error     *source.Error `json:"error,omitzero"`
}

// PlanSalvage lists the late records that the link has noticed, and changes nothing.
func (l Link) PlanSalvage(ctx context.Context, topics Choice) ([]Salvage, error) {
	status, err := l.watched(ctx)
	if err != nil {
		return nil, err
	}
	plan := []Salvage{}
	for _, t := range topics.here(status) {
		for _, x := range t.Losses {
			if x.IsOpen() && x.Cause.IsAtSource() {
				plan = append(plan, Salvage{Loss: x, Compacted: isCompacted(t)})
			}
			if x.IsOpen() && x.Cause == mirrorcall.Uncertain && !t.IsCopying() && !isClosed(t) {
				l.tell("warning: %s: it is not known whether offsets %s have late records, and they are not saved: %s",
					mirrored.PlaceOf(x), mirrored.Offsets(x), mirrored.Meaning(x.Cause))
			}
		}
	}
	if len(plan) == 0 && topics.IsAll() && status.Watch.LateOffsets > 0 {
		return nil, failure.WithFix(errors.New("late records are saved from feature level 21 on"), "Run `holdfast cluster upgrade` first.")
	}
	for i := range plan {
		_, err := l.saveStep(ctx, plan[i].Loss, true)
		plan[i].Error = causeOf(err)
	}
	return plan, ctx.Err()
}

// watched is the status once the controller has looked at the source anew, and has compared all promoted partitions.
func (l Link) watched(ctx context.Context) (status mirrorcall.Status, _ error) {
	if _, err := l.cluster(ctx); err != nil {
		return status, err
	}
	began := l.Conn.Clock.Now()
	waits, err := l.await(ctx, func() (_ string, err error) {
		ago := l.Conn.Clock.Since(began)
		status, err = l.Status(ctx)
		switch w := status.Watch; {
		case w == nil, w.Watched == 0, w.Watched > ago:
			return "the controller looks at the source every 10 seconds", err
		case w.Uncompared > 0 && w.UncomparedFor == nil:
			return fmt.Sprintf("%d partition(s) are being compared with the source", w.Uncompared), err
		}
		return "", err
	})
	if err == nil && waits != "" {
		err = failure.WithFix(fmt.Errorf("it is not known which records are late: %s", waits), "`%s` says what is wrong.",
			StatusCommand(l.Name))
	}
	if err == nil && status.Watch.Uncompared > 0 {
		l.tell("warning: %d partition(s) could not be compared with the source, and may have more: %s", status.Watch.Uncompared,
			status.Watch.UncomparedFor.Text)
	}
	return status, err
}

func causeOf(err error) *source.Error {
	if why, is := errors.AsType[*source.Error](err); is {
		return why
	}
	return source.ErrorOf(err)
}

func (l Link) saveStep(ctx context.Context, x mirrorcall.Loss, dryRun bool) (mirrorcall.Saving, error) {
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.Save, Topics: []string{x.Topic}, Partition: x.Partition,
		Losses: []mirrorcall.Loss{x}, DryRun: dryRun})
	return a.Saving, err
}

// Save appends the records of a plan here, and notes in it what became of each range. One that fails stops only the later
// ones of its partition, which would overtake it.
func (l Link) Save(ctx context.Context, plan []Salvage) error {
	stopped := map[string]*source.Error{}
	for i := range plan {
		s, place := &plan[i], mirrored.PlaceOf(plan[i].Loss)
		if s.Error = stopped[place]; s.Error == nil {
			s.Error = l.saveRange(ctx, s)
			stopped[place] = s.Error
		}
	}
	return ctx.Err()
}

// saveRange waits anew after each step that gets on.
func (l Link) saveRange(ctx context.Context, s *Salvage) *source.Error {
	for rest, seen := s.Loss, kafka.NoOffset; rest.From < rest.To; {
		var step mirrorcall.Saving
		var refused *source.Error
		waits, err := l.await(ctx, func() (_ string, err error) {
			step, err = l.saveStep(ctx, rest, false)
			if why := causeOf(err); why != nil && (why.Cause == mirrorcall.KeysUnknown || isLasting(why.Cause)) {
				refused = why
				return "", nil
			}
			if step.Next > rest.From || step.Seen > seen && step.IsReading {
				return "", err
			}
			return step.WaitsFor, err
		})
		switch {
		case refused != nil:
			return refused
		case err != nil:
			return causeOf(err)
		case waits != "":
			return source.Errorf(Behind, "at offset %d: %s", rest.From, waits)
		case step.Uncertain:
			s.Uncertain += int64(step.Next - rest.From)
		case step.Gone:
			s.Gone += int64(step.Next - rest.From)
		}
		s.Saved, s.Present, s.Superseded = s.Saved+step.Saved, s.Present+step.Present, append(s.Superseded, step.Superseded...)
		rest.From, seen = max(rest.From, step.Next), step.Seen
	}
	slices.Sort(s.Superseded)
	return nil
}
