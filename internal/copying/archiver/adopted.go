package archiver

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
)

// unjudged are the last points of earlier owners that no claim has judged, as when the store has hidden them from its listing.
// Those that have expired do not count.
func unjudged(ctx context.Context, a archive.Archive, roll catalog.Roll, of *meta.Archive) ([]meta.PointID, error) {
	if of.Horizon != 0 {
		return nil, nil
	}
	i := slices.IndexFunc(roll.Points, func(id meta.PointID) bool { return id.Generation >= of.Generation })
	if i >= 0 {
		roll.Points = roll.Points[:i]
	}
	horizon, err := a.Horizon(ctx, roll)
	return slices.DeleteFunc(roll.Unjudged(), func(id meta.PointID) bool { return id.Compare(horizon) < 0 }), err
}

// checkAdopted comes before the adopted points expire. It applies the rule of a claim to those that the claim has not seen.
func (s *Service) checkAdopted(ctx context.Context, l leave) error {
	ctx, cancel := s.within(ctx, answerLimit)
	defer cancel()
	ids, err := unjudged(ctx, l.Archive, l.roll, l.Of)
	if err != nil {
		return err
	}
	_, err = s.judgeAdopted(ctx, l.Archive, l.roll, ids, l.image)
	return err
}

// judgeAdopted returns what the cluster lacks of the first point that does not pass.
func (s *Service) judgeAdopted(ctx context.Context, a archive.Archive, roll catalog.Roll, ids []meta.PointID,
	image *meta.Image) ([]archivecall.Note, error) {
	for _, id := range ids {
		if _, lacking, err := s.checkHeld(ctx, a, roll.Points[:slices.Index(roll.Points, id)+1], image); err != nil {
			return lacking, refuse("point %s of an earlier owner was not judged when the archive was claimed, so nothing expires until "+
				"this cluster has its records, or `holdfast archive claim --force` gives them up: %v", id, err)
		}
	}
	return nil, nil
}

// claimAgain is the claim of the owner. It only judges the points that its first one has not seen.
func (s *Service) claimAgain(ctx context.Context, call archivecall.Call, a archive.Archive, roll catalog.Roll,
	image *meta.Image) (answer archivecall.Answer, _ error) {
	ids, err := unjudged(ctx, a, roll, image.Archive())
	if err != nil {
		return answer, err
	}
	if len(ids) == 0 {
		return answer, refuse("this cluster owns archive %s already; `holdfast archive init` puts a lost marker or claim back", a.ID)
	}
	answer.Archive = a.ID
	for _, id := range ids {
		answer.Judged = append(answer.Judged, id.String())
	}
	judging, cancel := s.within(ctx, judgeLimit(call))
	defer cancel()
	if answer.Lacking, err = s.judgeAdopted(judging, a, roll, ids, image); err != nil && !call.Force {
		return answer, err
	}
	if call.DryRun {
		return answer, nil
	}
	return answer, noteJudged(ctx, a, ids, image)
}

func noteJudged(ctx context.Context, a archive.Archive, ids []meta.PointID, image *meta.Image) error {
	for _, id := range ids {
		if err := a.NoteJudged(ctx, id, image.ClusterID()); err != nil {
			return fmt.Errorf("note that point %s may expire: %w", id, err)
		}
	}
	return nil
}
