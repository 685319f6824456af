package broker

import (
	"context"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/platform/clock"
)

// defaultsRetry is the delay between two attempts to report this broker's topic defaults to the controller.
const defaultsRetry = 250 * time.Millisecond

// defaultsReporter sends the controller the topic policy defaults, such as retention, from this broker's
// configuration file. The broker deletes nothing until the metadata shows those defaults.
type defaultsReporter struct {
	o     *Options
	image atomic.Pointer[meta.Image] // newest image that changed a setting
	kick  chan struct{}
}

// setImage passes a new metadata image to the reporter and wakes it. setImage never blocks.
func (s *defaultsReporter) setImage(image *meta.Image) {
	s.image.Store(image)
	clock.Signal(s.kick)
}

// report sends the topic defaults to the controller once, if the image shows that a report is due. It returns true
// if another attempt is needed.
func (s *defaultsReporter) report(ctx context.Context, image *meta.Image) (again bool) {
	if s.o.Controller == nil || !policy.MustReportFile(s.o.Config, s.o.Self, image) {
		return false
	}
	command := controller.StateDefaults{Broker: s.o.Self, Epoch: s.o.Epoch(), Values: s.o.Config.StaticPolicy()}
	if command.Epoch < 0 {
		return true
	}
	limited, cancel := clock.Within(ctx, s.o.Env.Clock, proposalTimeout)
	defer cancel()
	if _, err := s.o.Controller.Submit(limited, command); err != nil {
		// The debug level is enough, because the health check reports unsent defaults.
		s.o.Log.Debug("cannot tell the controller the defaults of this broker; trying again", "error", err)
		return true
	}
	return false
}

// run reports the topic defaults whenever a report is due, until ctx ends.
func (s *defaultsReporter) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.kick:
		}
		for s.report(ctx, s.image.Load()) {
			if !clock.Wait(ctx, s.o.Env.Clock, defaultsRetry, nil) {
				return
			}
		}
	}
}
