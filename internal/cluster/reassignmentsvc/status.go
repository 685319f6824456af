package reassignmentsvc

import (
	"context"
	"errors"
	"fmt"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
)

// ErrNotController is returned by a node that is not the active controller, and therefore does not know how long
// brokers have been down.
var ErrNotController = fmt.Errorf("the active controller is changing, ask again: %w", kafka.ErrNotController)

// Status describes the reassignment plan. If the command `after` is not nil, Status previews the plan as it would
// be after that command, without executing the command.
func (m *Service) Status(ctx context.Context, after controller.Command) (reassignment.Status, error) {
	if !m.IsController() {
		return reassignment.Status{}, ErrNotController
	}
	disks, figures := m.disksAndFigures(ctx, m.o.Quorum.Image())
	in, done, err := m.lockInput(ctx, disks)
	if err != nil {
		return reassignment.Status{}, err
	}
	defer done()
	var whyUnknown string
	in.Traffic, whyUnknown = m.traffic(in, figures)
	s, err := m.preview(in, after)
	s.TrafficUnknown, s.Continuous = whyUnknown, m.continuousStatus(in.Continuous)
	return s, err
}

func (m *Service) preview(in reassignment.Input, after controller.Command) (reassignment.Status, error) {
	if after == nil {
		return reassignment.Make(in).Status(), nil
	}
	records, _, err := controller.Decide(in.Image, controller.Inputs{Config: m.o.Config}, after)
	if refusal, is := errors.AsType[*controller.Error](err); is {
		s := reassignment.Make(in).Status()
		s.Refusal = refusal.Message
		return s, nil
	}
	if err == nil && len(records) > 0 {
		in.Image, _, err = in.Image.Apply(in.Image.Offset()+1, records)
	}
	if err != nil {
		return reassignment.Status{}, fmt.Errorf("preview the change: %w", err)
	}
	plan := reassignment.Make(in)
	s := plan.Status()
	if mark, is := after.(controller.MarkBrokers); is {
		s.Refusal = plan.Refusal(mark.Brokers)
	}
	return s, nil
}

// Deletions reports how long a topic that is deleted now would be kept for undeletion. If `list` is true, it also
// lists the deleted topics that are being kept.
func (m *Service) Deletions(ctx context.Context, list bool) (reassignment.Deletions, error) {
	if !m.IsController() {
		return reassignment.Deletions{}, ErrNotController
	}
	in, done, err := m.lockInput(ctx, m.disks(ctx, m.o.Quorum.Image(), list))
	if err != nil {
		return reassignment.Deletions{}, err
	}
	defer done()
	d := reassignment.DescribeDeletions(in, list)
	if policy.Pauses(in.Image.Config(meta.ClusterResource())) { // While deletion is paused, no topic is purged to free space.
		d.Crowded = d.Crowded[:0]
	}
	return d, nil
}

// lockInput acquires the lock for status requests, and returns the planner's input with the given disk reports. The
// caller must call `done` to release the lock.
func (m *Service) lockInput(ctx context.Context, disks map[kafka.BrokerID]*reassignment.Disk) (in reassignment.Input, done func(),
	err error) {
	select {
	case m.statusLock <- struct{}{}:
	case <-ctx.Done():
		return in, nil, fmt.Errorf("too many plans are asked for at once: %w", ctx.Err())
	}
	in = m.input()
	in.Disks = disks
	return in, func() { <-m.statusLock }, nil
}
