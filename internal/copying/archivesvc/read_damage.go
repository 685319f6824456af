package archivesvc

import (
	"context"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
)

// ReportReadDamage records a damaged object that a read of evicted records has found by way of `manifest`. It does
// nothing unless that is the partition's present manifest in the cluster's own archive, because the objects of an
// earlier manifest may have been deleted on purpose.
func (s *Service) ReportReadDamage(ctx context.Context, id kafka.TopicIDPartition, manifest archive.Object, found error) {
	damage, is := archivestore.DamageOf(found)
	if !is {
		return
	}
	image, err := s.Current(ctx)
	if err == nil && image.Archive().IsOwned() && !image.Tier(id).IsAttached() && archive.ObjectOf(image.Manifest(id)) == manifest {
		err = s.reportDamage(ctx, controller.ClaimOf(image.Archive()), s.currentDamage(id, damage))
	}
	if err != nil {
		s.o.Log.Warn("damage in the archive is not recorded yet; the next read meets it again", "error", err)
	}
}
