package reassignmentsvc

import (
	"context"
	"time"

	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
)

// figuresTTL is how long the brokers' load reports are reused.
const figuresTTL = time.Second

// datedFigures holds the cluster's traffic as of the time `at`.
type datedFigures struct {
	*loadmeter.Figures
	at time.Time
}

// Load describes the traffic and disk usage of the cluster. It works on any node. If `figures` is false, it asks no
// broker, and returns only the settings.
func (m *Service) Load(ctx context.Context, figures bool) loadmeter.Status {
	image := m.o.Quorum.Image()
	settings := m.settings(image)
	s := loadmeter.Status{PeriodMs: settings.Continuous.SmoothingPeriod().Milliseconds()}
	if figures {
		s = m.figures(ctx, image).Status(image)
	}
	s.Continuous = settings.Continuous.Enabled
	return s
}

// figures fetches and adds up the load reports of all unfenced brokers, unless it has just done so.
func (m *Service) figures(ctx context.Context, image *meta.Image) *datedFigures {
	if f := m.lastFigures.Load(); f != nil && m.o.Clock.Since(f.at) < figuresTTL {
		return f
	}
	reports := askAll(ctx, m.o, image.Hosts(), m.o.Load)
	f := &datedFigures{loadmeter.Combine(reports, m.settings(image).Continuous.SmoothingPeriod()), m.o.Clock.Now()}
	if ctx.Err() == nil { // The reports that a canceled request has missed must not be missing for other callers.
		m.lastFigures.Store(f)
	}
	return f
}

// traffic returns the traffic to plan with, or nil and the reason why it is unknown.
func (m *Service) traffic(in reassignment.Input, f *datedFigures) (reassignment.Traffic, string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.scheduler.traffic(in, f)
}

// traffic chooses the traffic to plan with. A balance keeps the figures of its first plan, so that its goals do not
// change on the way. Otherwise the last complete figures serve for one smoothing period, so that one late report
// does not change the goals.
func (c *Scheduler) traffic(in reassignment.Input, f *datedFigures) (t reassignment.Traffic, whyUnknown string) {
	whyUnknown = f.WhyIncomplete(in.Image, in.Down)
	if whyUnknown == "" {
		c.completeFigures = f
	}
	switch last := c.completeFigures; {
	case c.balanceTraffic != nil && *c.balanceTraffic == nil:
		return nil, "it was not known when the balance began"
	case c.balanceTraffic != nil:
		return *c.balanceTraffic, ""
	case last != nil && f.at.Sub(last.at) < in.Settings.Continuous.SmoothingPeriod():
		return last.Traffic, ""
	}
	return nil, whyUnknown
}
