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
	if _, err := submit(ctx, controller.ThrottleRestore{Number: to.Restore, Throttle: to.Rate}); err != nil {
		return refuse("%v", err)
	}
	return nil
}

func throttleOf(image *meta.Image, r *meta.Restore) int64 {
	if l := image.Link(r.Link()); l != nil {
		return l.Throttle
	}
	return 0
}

// planThrottle sets the plan's rate limit from the call. If the call has none, a resumed restore keeps its current
// limit.
func (p *restorePlanner) planThrottle() {
	if wished := p.call.Restore.Throttle; wished != nil {
		if p.Throttle = *wished; p.resumed != nil && throttleOf(p.image, p.resumed) != *wished {
			p.warn("this changes the throttle of restore %d; leave --throttle out to keep it", p.resumed.Number)
		}
	} else if p.resumed != nil {
		p.Throttle = throttleOf(p.image, p.resumed)
	}
}

func (p *restorePlanner) throttleResumed(ctx context.Context) error {
	if p.resumed == nil || p.call.Restore.Throttle == nil {
		return nil
	}
	return p.s.Throttle(ctx, archivecall.ThrottleChange{Restore: p.Number, Rate: p.Throttle}, p.submit)
}
