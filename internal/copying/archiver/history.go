package archiver

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/protocol/kafka"
)

// previewExpiry returns the restore points and topics that a shorter archive.history.ms would delete. It considers
// only the age of the points, because anything else that retains a point, such as paused deletion or an unfinished
// read-back, is temporary.
func (s *Service) foresee(ctx context.Context, shorter archivecall.Shorter) (*archivecall.Expiring, error) {
	image, err := s.current(ctx)
	if err != nil {
		return nil, err
	}
	var oldest *meta.Point
	due := s.stamp() - kafka.Timestamp(shorter.History.Milliseconds())
	for p := range image.PointsFrom(0) {
		if p.Stored != 0 && p.Lacking == 0 && p.Stored <= due+foresight {
			oldest = p
		}
	}
	if oldest == nil || !image.Archive().IsOwned() {
		return &archivecall.Expiring{}, nil
	}
	a, err := s.o.Stores.Archive("", ownID(image))
	if err != nil {
		return nil, err
	}
	roll, err := a.Roll(ctx)
	if err != nil {
		return nil, err
	}
	n, _ := slices.BinarySearchFunc(roll.Points, oldest.ID, meta.PointID.Compare)
	expiring := &archivecall.Expiring{Points: n, Oldest: oldest.Began}
	if n == 0 {
		return expiring, nil
	}
	left, err := a.Point(ctx, oldest.ID)
	if err != nil {
		return nil, err
	}
	others, err := (&archive.Chosen{Archive: a, ID: oldest.ID, Point: left}).OnlyIn(ctx, s.o.Env.Clock, roll.Points[:n])
	expiring.Topics = others.Topics[:min(len(others.Topics), archivecall.NotesMax)]
	expiring.Unsure = others.Unsure || len(expiring.Topics) < len(others.Topics)
	return expiring, err
}

// confirmMillis is the time that a user may take to confirm a shorter history. Restore points that would expire
// within this time are included in the preview.
const foresight = 60_000
