package archivesvc

import (
	"context"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// attachRecovered ends the wait of the tiered partitions that `cluster recover` has marked. If the newest restore point
// cannot be read, it returns that error, and ends only the wait of topics whose tiering is switched off.
func (s *Service) attachRecovered(ctx context.Context, image *meta.Image) error {
	var waiting []controller.RecoveredPartition
	for t := range image.Tiers() {
		if t.Recovered {
			waiting = append(waiting, controller.RecoveredPartition{ID: t.ID})
		}
	}
	if len(waiting) == 0 {
		return nil
	}
	origin, topics, unread := s.lastOwnPoint(ctx, image)
	if unread != nil {
		waiting = slices.DeleteFunc(waiting, func(x controller.RecoveredPartition) bool {
			return policy.TieringSwitches(image.TopicByID(x.ID.TopicID)).Enabled
		})
	}
	for i, x := range waiting {
		if p := topics[x.ID.TopicID].Partition(x.ID.Partition); p.Tiered {
			waiting[i].Stored = controller.StoredRecords{Attachment: p.Attachment(origin), End: p.To, Verified: p.Evictable}
		}
	}
	for some := range slices.Chunk(waiting, controller.ArchiveStep) {
		if err := s.submit(ctx, controller.AttachRecovered{Claim: controller.ClaimOf(image.Archive()), Partitions: some}); err != nil {
			return err
		}
	}
	return unread
}

// lastOwnPoint reads the newest restore point of the recovered cluster's generation. The points of a later owner do not
// count, because that cluster has written other records at the offsets after its restore. The topics are nil if the
// generation has no point.
func (s *Service) lastOwnPoint(ctx context.Context, image *meta.Image) (meta.Origin, map[kafka.TopicID]*archive.Topic, error) {
	of := image.Archive()
	origin := meta.Origin{Archive: of.ID}
	a, err := s.o.Stores.Archive("", of.ID)
	if err != nil {
		return origin, nil, err
	}
	roll, err := a.Inventory(ctx)
	if err != nil {
		return origin, nil, err
	}
	for _, id := range roll.Points {
		if id.Generation == of.Generation {
			origin.Point = id
		}
	}
	known := newestStored(image)
	switch {
	case roll.Generation() < of.Generation, known != nil && origin.Point.Compare(known.ID) < 0:
		return origin, nil, objects.Errorf(objects.NoStore, "the store does not list this cluster's newest point in archive %s", of.ID)
	case roll.IsContested(of.Generation) && (known == nil || known.ID != origin.Point):
		return origin, nil, refuse("two clusters have written points to archive %s, and point %s may be the other's", of.ID, origin.Point)
	case origin.Point == meta.PointID{}:
		return origin, nil, nil
	}
	point, err := a.Point(ctx, origin.Point)
	if err != nil {
		return origin, nil, err
	}
	return origin, point.ByID(), nil
}
