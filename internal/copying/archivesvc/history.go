package archivesvc

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
)

// previewExpiry returns the restore points and topics that a shorter archive.history.ms would delete. It considers
// only the age of the points, because anything else that retains a point, such as paused deletion or an unfinished
// read-back, is temporary.
func (s *Service) previewExpiry(ctx context.Context, shorter archivecall.HistoryChange) (*archivecall.ExpiryPreview, error) {
	image, err := s.current(ctx)
	if err != nil {
		return nil, err
	}
	var oldest *meta.Point
	due := s.clusterTime() - kafka.Timestamp(shorter.History.Milliseconds())
	for p := range image.PointsFrom(0) {
		if p.Stored != 0 && p.Lacking == 0 && p.Stored <= due+confirmMillis {
			oldest = p
		}
	}
	if oldest == nil || !image.Archive().IsOwned() {
		return &archivecall.ExpiryPreview{}, nil
	}
	a, err := s.o.Stores.Archive("", ownID(image))
	if err != nil {
		return nil, err
	}
	roll, err := a.Inventory(ctx)
	if err != nil {
		return nil, err
	}
	n, _ := slices.BinarySearchFunc(roll.Points, oldest.ID, meta.PointID.Compare)
	expiring := &archivecall.ExpiryPreview{Points: n, Oldest: oldest.Began}
	if n == 0 {
		return expiring, nil
	}
	left, err := a.Point(ctx, oldest.ID)
	if err != nil {
		return nil, err
	}
	others, err := (&archivestore.ChosenPoint{Archive: a, ID: oldest.ID, Point: left}).TopicsOnlyIn(ctx, s.o.Env.Clock, roll.Points[:n])
	expiring.Topics = others.Topics[:min(len(others.Topics), archivecall.ItemsMax)]
	expiring.Partial = others.Partial || len(expiring.Topics) < len(others.Topics)
	return expiring, err
}

// confirmMillis is the time that a user may take to confirm a shorter history. Restore points that would expire
// within this time are included in the preview.
const confirmMillis = 60_000
