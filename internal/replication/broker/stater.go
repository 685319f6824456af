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

// statePause is the time between two attempts to state.
const statePause = 250 * time.Millisecond

// stater tells the controller what this broker's file says of the policy of topics. Until the metadata
// shows it, the broker deletes nothing.
type stater struct {
	o     *Options
	image atomic.Pointer[meta.Image] // the newest that has changed a setting
	kick  chan struct{}
}

// look has the stater go by another image. It never waits.
func (s *stater) look(image *meta.Image) {
	s.image.Store(image)
	clock.Signal(s.kick)
}

// state makes one attempt, if the image asks for one, and reports whether another is needed.
func (s *stater) state(ctx context.Context, image *meta.Image) (again bool) {
	if s.o.Controller == nil || !policy.Due(s.o.Config, s.o.Self, image) {
		return false
	}
	command := controller.StateDefaults{Broker: s.o.Self, Epoch: s.o.Epoch(), Values: s.o.Config.Stated()}
	if command.Epoch < 0 {
		return true
	}
	limited, cancel := clock.Within(ctx, s.o.Env.Clock, proposalTimeout)
	defer cancel()
	if _, err := s.o.Controller.Submit(limited, command); err != nil {
		s.o.Log.Debug("cannot tell the controller the defaults of this broker; trying again", "error", err) // health says so
		return true
	}
	return false
}

// run states whenever it is due, until ctx ends.
func (s *stater) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.kick:
		}
		for s.state(ctx, s.image.Load()) {
			if !clock.Wait(ctx, s.o.Env.Clock, statePause, nil) {
				return
			}
		}
	}
}
