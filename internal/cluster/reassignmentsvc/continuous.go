package reassignmentsvc

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// decisionsKept is how many decisions of continuous balancing the controller keeps for `cluster moves`.
const decisionsKept = 20

func (c *Scheduler) continuousInput(image *meta.Image, settings config.Growth, now time.Time) reassignment.ContinuousInput {
	s := settings.Continuous
	return reassignment.ContinuousInput{Enabled: settings.Continuous.Enabled, Window: s.Window, BytesPerDay: s.BytesPerDay,
		BytesLeft: max(0, s.BytesPerDay-image.BalanceSpent(kafka.Timestamp(now.UnixMilli()))), Pending: c.continuous.Pending()}
}

// check lets continuous balancing decide. `isNew` is false if the decision only repeats the previous one.
func (c *Scheduler) check(in reassignment.Input, now time.Time) (d reassignment.Decision, isNew bool) {
	d = c.continuous.Check(in, now)
	c.plan = nil
	if d.Moves == 0 && len(c.decisions) > 0 && c.decisions[0].Decision == d {
		return d, false
	}
	logged := []reassignment.LoggedDecision{{At: kafka.Timestamp(now.UnixMilli()), Decision: d}}
	c.decisions = slices.Concat(logged, c.decisions[:min(len(c.decisions), decisionsKept-1)])
	return d, true
}

// checkIfDue runs the periodic check of continuous balancing, and reports whether it did. The moves that a check
// chooses are started by the ordinary planning passes.
func (m *Service) checkIfDue(ctx context.Context, in reassignment.Input) bool {
	m.mu.Lock()
	isDue := m.scheduler.continuous.IsDue(in, m.o.Clock.Now())
	m.mu.Unlock()
	if !isDue {
		return false
	}
	disks, figures := m.disksAndFigures(ctx, in.Image)
	in = m.input()
	in.Disks = disks
	in.Traffic, _ = m.traffic(in, figures)
	m.mu.Lock()
	d, isNew := m.scheduler.check(in, m.o.Clock.Now())
	m.mu.Unlock()
	if isNew {
		m.o.Log.Info("continuous balancing has decided", "action", d.Action, "reason", d.Reason, "moves", d.Moves, "bytes", d.Bytes)
	}
	return true
}

func (m *Service) continuousStatus(in reassignment.ContinuousInput) *reassignment.ContinuousStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	return &reassignment.ContinuousStatus{Enabled: in.Enabled, BytesPerDay: in.BytesPerDay, BytesLeft: in.BytesLeft,
		Decisions: append([]reassignment.LoggedDecision{}, m.scheduler.decisions...)}
}
