package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

func lossesOf(topics []mirrorcall.Topic) []mirrorcall.Loss {
	list := []mirrorcall.Loss{}
	for _, t := range topics {
		list = append(list, t.Losses...)
	}
	return list
}

// Losses returns the stored loss ranges of the selected topics. If the link was removed, it returns the ranges of
// the selected topics among all that have no link.
func (l Link) Losses(ctx context.Context, topics TopicSelector) ([]mirrorcall.Loss, error) {
	asked, cancel := clock.Within(ctx, l.Conn.Clock, ops.RequestTimeout)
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
	l.progressf("there is no link %s; these are the ranges of all topics whose links were removed", l.Name)
	return slices.DeleteFunc(all.Unlinked, func(x mirrorcall.Loss) bool { return !topics.has(x.Topic, mirrorsource.Topic{}) }), nil
}

// Accept marks exactly these loss ranges as accepted, which ends their warnings. If a range has grown meanwhile,
// the new part stays open.
func (l Link) Accept(ctx context.Context, list []mirrorcall.Loss) error {
	for some := range slices.Chunk(list, controller.RangesAtOnce/2) {
		if _, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.Accept, Losses: some}); err != nil {
			return err
		}
	}
	return nil
}

// sourceEnds returns the source's high watermark for each partition, as last seen by the local leaders.
func sourceEnds(t mirrorcall.Topic) (ends []kafka.Offset) {
	for _, p := range t.Partitions {
		ends = append(ends, p.SourceEnd)
	}
	return ends
}

// uncheckedOf returns an error for each partition that has an open range of unchecked records, which could not be
// compared with the source and wait for an operator.
func uncheckedOf(list []mirrorcall.Loss) map[kafka.TopicPartition]*mirrorsource.Error {
	all := map[kafka.TopicPartition]*mirrorsource.Error{}
	for _, x := range list {
		if x.Cause == mirrorcall.Unchecked && x.IsOpen() {
			all[at(x.Topic, x.Partition)] = mirrorsource.Errorf(mirrorstatus.UncheckedRecords, "offsets %s: %s", mirrorstatus.Offsets(x),
				mirrorstatus.Meaning(x.Cause))
		}
	}
	return all
}

// Salvage is a range of late records (written at the source after the promotion), with the result of saving them.
type Salvage struct {
	mirrorcall.Loss
	Compacted bool `json:"compacted,omitzero"`
	Saved     int  `json:"saved"`
	Present   int  `json:"present,omitzero"` // number of records that already existed locally
	// Superseded holds the source offsets of records that were not saved because their keys have a newer value or
	// tombstone locally.
	Superseded []kafka.Offset `json:"superseded,omitzero"`
	// Gone counts the offsets that the source no longer has. Their loss range stays open.
	Gone int64 `json:"gone,omitzero"`
	// Uncertain counts the offsets that were not saved because they may have been saved before.
	Uncertain int64               `json:"uncertain,omitzero"`
	Error     *mirrorsource.Error `json:"error,omitzero"`
}

// PlanSalvage lists the late records (written at the source after the promotion) that the link has detected. It
// changes nothing.
func (l Link) PlanSalvage(ctx context.Context, topics TopicSelector) ([]Salvage, error) {
	status, err := l.AwaitLateCheck(ctx)
	if err != nil {
		return nil, err
	}
	return l.PlanSalvageOf(ctx, status, topics)
}

// PlanSalvageOf is PlanSalvage for a result of AwaitLateCheck.
func (l Link) PlanSalvageOf(ctx context.Context, status mirrorcall.Status, topics TopicSelector) ([]Salvage, error) {
	plan := []Salvage{}
	for _, t := range topics.here(status) {
		for _, x := range t.Losses {
			if x.IsOpen() && x.Cause.IsAtSource() {
				plan = append(plan, Salvage{Loss: x, Compacted: isCompacted(t)})
			}
			if x.IsOpen() && x.Cause == mirrorcall.Uncertain && !t.IsCopying() && !isClosed(t) {
				l.progressf("warning: %s: it is not known whether offsets %s have late records, and they are not saved: %s",
					mirrorstatus.PartitionOf(x), mirrorstatus.Offsets(x), mirrorstatus.Meaning(x.Cause))
			}
		}
	}
	for i := range plan {
		_, err := l.saveStep(ctx, plan[i].Loss, true)
		plan[i].Error = causeOf(err)
	}
	return plan, ctx.Err()
}

// AwaitLateCheck returns the link's status once the controller has polled the source again and has compared all
// promoted partitions with it.
func (l Link) AwaitLateCheck(ctx context.Context) (status mirrorcall.Status, _ error) {
	if _, err := l.cluster(ctx); err != nil {
		return status, err
	}
	began := l.Conn.Clock.Now()
	waits, err := l.await(ctx, func() (_ string, err error) {
		ago := l.Conn.Clock.Since(began)
		status, err = l.Status(ctx)
		switch w := status.Controller; {
		case w == nil, w.LateCheckAge == 0, w.LateCheckAge >= ago: // A poll of the same instant may have come first.
			return "the controller looks at the source every 10 seconds", err
		case w.Uncompared > 0 && w.UncomparedFor == nil:
			return units.PluralAs(w.Uncompared, "partition is", "partitions are") + " being compared with the source", err
		}
		return "", err
	})
	if err == nil && waits != "" {
		err = failure.WithFix(fmt.Errorf("it is not known which records are late: %s", waits), "`%s` says what is wrong.",
			StatusCommand(l.Name))
	}
	if err == nil && status.Controller.Uncompared > 0 {
		l.progressf("warning: %s could not be compared with the source, and may have more: %s",
			units.Plural(status.Controller.Uncompared, "partition"), status.Controller.UncomparedFor.Text)
	}
	return status, err
}

func causeOf(err error) *mirrorsource.Error {
	if why, is := errors.AsType[*mirrorsource.Error](err); is {
		return why
	}
	return mirrorsource.ErrorOf(err)
}

func (l Link) saveStep(ctx context.Context, x mirrorcall.Loss, dryRun bool) (mirrorcall.SaveProgress, error) {
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.Save, Topics: []string{x.Topic}, Partition: x.Partition,
		Losses: []mirrorcall.Loss{x}, DryRun: dryRun})
	return a.Saving, err
}

// Save appends the plan's late records to the local topics, and records the result of each range in the plan. A
// failed range stops only the later ranges of the same partition, which would otherwise be saved out of order.
func (l Link) Save(ctx context.Context, plan []Salvage) error {
	stopped := map[string]*mirrorsource.Error{}
	for i := range plan {
		s, place := &plan[i], mirrorstatus.PartitionOf(plan[i].Loss)
		if s.Error = stopped[place]; s.Error == nil {
			s.Error = l.saveRange(ctx, s)
			stopped[place] = s.Error
		}
	}
	return ctx.Err()
}

// saveRange saves one range of late records step by step. The timeout restarts after each step that makes progress.
func (l Link) saveRange(ctx context.Context, s *Salvage) *mirrorsource.Error {
	for rest, seen := s.Loss, kafka.NoOffset; rest.From < rest.To; {
		var step mirrorcall.SaveProgress
		var refused *mirrorsource.Error
		waits, err := l.await(ctx, func() (_ string, err error) {
			step, err = l.saveStep(ctx, rest, false)
			if why := causeOf(err); why != nil && (why.Cause == mirrorcall.KeysUnknown || isPermanent(why.Cause)) {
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
			return mirrorsource.Errorf(Behind, "at offset %d: %s", rest.From, waits)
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
