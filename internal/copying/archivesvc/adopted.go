package archivesvc

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
)

// checkAdopted checks that this cluster has the records of an earlier owner's restore points that no ownership
// claim has checked yet. It runs both before those points expire and before any point is deleted, because the store
// may reveal such a point only in between.
func (s *Service) checkAdopted(ctx context.Context, l deletePermit) error {
	ids := l.inventory.UnjudgedBefore(l.Of.Generation)
	judging, cancel := s.withTimeout(ctx, handleTimeout)
	defer cancel()
	if _, err := s.judgeAdopted(judging, l.Archive, l.inventory, ids, l.image); err != nil {
		return err
	}
	return noteJudged(ctx, l.Archive, ids, l.image)
}

// holdUnjudged marks as held each restore point of an earlier owner that no ownership claim has checked, so that
// its objects are kept even if the store later hides the point. It runs with each of the owner's listings. A failed
// write is only logged, because a store that rejects writes must still be readable; the next listing tries again.
func (s *Service) holdUnjudged(ctx context.Context, a archivestore.Archive, roll archive.Inventory, generation int64) {
	for _, id := range roll.UnjudgedBefore(generation) {
		if slices.Contains(roll.Held, id) {
			continue
		}
		if err := a.MarkHeld(ctx, id); err != nil {
			s.o.Log.Warn("an adopted point that no claim has judged keeps its objects only while the store lists it", "point", id.String(),
				"error", err)
		}
	}
}

// checkHeldListed returns an error if the store does not list a restore point that is marked as held. Without
// reading that point, it is unknown which objects must be kept.
func checkHeldListed(roll archive.Inventory) error {
	for _, id := range roll.StillHeld() {
		if !roll.Lists(id) {
			return refuse("point %s of an earlier owner may have records that this cluster lacks, and the store no longer lists it, so "+
				"nothing is deleted. Put it back, or give it up with `holdfast archive claim --force`", id)
		}
	}
	return nil
}

// judgeAdopted checks that this cluster has the records of the restore points `ids`, which an earlier owner made.
// For the first point that fails the check, it returns the missing records and an error.
func (s *Service) judgeAdopted(ctx context.Context, a archivestore.Archive, roll archive.Inventory, ids []meta.PointID,
	image *meta.Image) ([]archivecall.PartitionError, error) {
	if err := checkHeldListed(roll); err != nil {
		return nil, err
	}
	for _, id := range ids {
		_, lacking, err := s.checkHasPoint(ctx, a, roll.Points[:slices.Index(roll.Points, id)+1], image)
		if err == nil {
			continue
		}
		if topic, unknown := sweptTopic(ctx, a, id, image); topic != "" && unknown == nil {
			return lacking, refuse("point %s of an earlier owner was not judged when the archive was claimed, and has expired while "+
				"the store hid it. Its records of topic %.300s have left the store, and this cluster may lack some. Put the objects "+
				"back if the store has old versions, or give the point up with `holdfast archive claim --force`: %v", id, topic, err)
		}
		return lacking, refuse("point %s of an earlier owner was not judged when the archive was claimed, so it stays until "+
			"this cluster has its records, or `holdfast archive claim --force` gives them up: %v", id, err)
	}
	return nil, nil
}

// sweptTopic returns the name of the first topic in the expired restore point `id` that has lost objects. The
// result is empty if the point has not expired or all objects exist.
func sweptTopic(ctx context.Context, a archivestore.Archive, id meta.PointID, image *meta.Image) (string, error) {
	if has, err := a.HasExpired(ctx, id); err != nil || !has && !image.Archive().HasExpired(id) {
		return "", err
	}
	point, err := a.Point(ctx, id)
	if err != nil {
		return "", err
	}
	chosen := &archivestore.ChosenPoint{Archive: a, ID: id, Point: point}
	for i := range point.Body.Topics {
		if isThere, err := chosen.HasObjectsOf(ctx, &point.Body.Topics[i]); err != nil || !isThere {
			return point.Body.Topics[i].Name, err
		}
	}
	return "", nil
}

// claimAgain handles `archive claim` on a cluster that already owns the archive. It only checks the restore points
// of earlier owners that the first claim did not see.
func (s *Service) claimAgain(ctx context.Context, call archivecall.Call, a archivestore.Archive, roll archive.Inventory,
	image *meta.Image) (answer archivecall.Reply, err error) {
	ids := roll.UnjudgedBefore(image.Archive().Generation)
	if len(ids) == 0 {
		return answer, refuse("this cluster owns archive %s already; `holdfast archive init` puts a lost marker or claim back", a.ID)
	}
	answer.Archive = a.ID
	s.holdUnjudged(ctx, a, roll, image.Archive().Generation)
	for _, id := range ids {
		answer.Judged = append(answer.Judged, id.String())
	}
	judging, cancel := s.withTimeout(ctx, claimCheckTimeout(call))
	defer cancel()
	if answer.Lacking, err = s.judgeAdopted(judging, a, roll, ids, image); err != nil && !call.Force {
		return answer, err
	}
	if call.DryRun {
		return answer, nil
	}
	return answer, noteJudged(ctx, a, ids, image)
}

func noteJudged(ctx context.Context, a archivestore.Archive, ids []meta.PointID, image *meta.Image) error {
	for _, id := range ids {
		if err := a.MarkJudged(ctx, id, image.ClusterID()); err != nil {
			return fmt.Errorf("note that point %s may expire: %w", id, err)
		}
	}
	return nil
}
