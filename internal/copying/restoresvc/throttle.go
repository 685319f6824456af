package restoresvc

import (
	"context"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorsvc"
)

// Throttle changes the rate limit of a running restore.
func (s *Service) Throttle(ctx context.Context, to archivecall.ThrottleChange, submit mirrorsvc.Submit) error {
	if err := checkThrottle(s.o.Quorum.Image()); err != nil {
		return err
	}
	if _, err := submit(ctx, controller.ThrottleRestore{Number: to.Restore, Throttle: to.Rate}); err != nil {
		return refuse("%v", err)
	}
	return nil
}

// checkThrottle returns an error if the feature level does not support throttled restores. It must run before any
// command is submitted, because an older controller would silently ignore the throttle.
func checkThrottle(image *meta.Image) error {
	if image.FeatureLevel() >= meta.LevelSound {
		return nil
	}
	return refuse("the throttle of a restore needs feature level %d, but the cluster is at %d: when every broker runs this version, "+
		"run `holdfast cluster upgrade`", meta.LevelSound, image.FeatureLevel())
}

func throttleOf(image *meta.Image, r *meta.Restore) int64 {
	if l := image.Link(r.Link()); l != nil {
		return l.Throttle
	}
	return 0
}

// planThrottle sets the plan's rate limit from the call. If the call has none, a resumed restore keeps its current
// limit.
func (p *restorePlanner) planThrottle() error {
	if wished := p.call.Restore.Throttle; wished != nil {
		if p.Throttle = *wished; p.resumed != nil && throttleOf(p.image, p.resumed) != *wished {
			p.warn("this changes the throttle of restore %d; leave --throttle out to keep it", p.resumed.Number)
		}
		return checkThrottle(p.image)
	}
	if p.resumed != nil {
		p.Throttle = throttleOf(p.image, p.resumed)
	}
	return nil
}

func (p *restorePlanner) throttleResumed(ctx context.Context) error {
	if p.resumed == nil || p.call.Restore.Throttle == nil {
		return nil
	}
	return p.s.Throttle(ctx, archivecall.ThrottleChange{Restore: p.Number, Rate: p.Throttle}, p.submit)
}
