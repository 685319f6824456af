package restoresvc

import (
	"context"
	"errors"
	"fmt"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/protocol/kafka"
)

// warnOfPause says what the restore will do about a deletion.paused in the restore point.
func (p *restorePlanner) warnOfPause() {
	link := ""
	if p.resumed != nil {
		link = p.resumed.Link()
	}
	switch {
	case len(p.topics) == 0 || !policy.Pauses(p.point.Body.Settings):
	case policy.MayAdoptPause(p.image, link):
		p.warn("%s", policy.PauseKept)
	default:
		p.warn("%s", policy.PauseNotKept)
	}
}

// keepPause sets deletion.paused if the restore point has it, and notes if it may not. It runs just before the topics open,
// because a pause would keep a running restore from evicting records and from raising log start offsets.
func (s *Service) keepPause(ctx context.Context, point *archivestore.ChosenPoint, r *meta.Restore, end *controller.EndRestore,
	submit mirrorsvc.Submit) error {
	image := s.o.Quorum.Image()
	if !policy.Pauses(point.Body.Settings) || policy.Pauses(image.Config(meta.ClusterResource())) {
		return nil
	}
	if !policy.MayAdoptPause(image, r.Link()) {
		end.Notes = append(end.Notes, policy.PauseNotKept)
		return nil
	}
	reply, err := submit(ctx, controller.AlterConfigs{Resources: []controller.ResourceChange{{Resource: meta.ClusterResource(),
		Changes: []controller.ConfigChange{{Key: config.DeletionPausedKey, Value: new("true")}}}}})
	if err == nil && reply.Configs[0].Code != kafka.ErrNone {
		err = errors.New(reply.Configs[0].Message)
	}
	if err != nil {
		return fmt.Errorf("set %s, as the restore point has it: %w", config.DeletionPausedKey, err)
	}
	return nil
}
