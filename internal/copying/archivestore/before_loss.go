package archivestore

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// EarlierPartition is a partition as an earlier restore point has it.
type EarlierPartition struct {
	Point archive.Head
	archive.Partition
}

// BeforeVersion returns the partition `id` in the newest earlier restore point that has a manifest version below
// `version`. The result is zero if there is no such point. Versions only grow under one ownership claim, so the
// search bisects the points of the chosen point's claim. It skips damaged points.
func (c *ChosenPoint) BeforeVersion(ctx context.Context, id kafka.TopicIDPartition, version int64) (found EarlierPartition, _ error) {
	roll, err := c.Archive.Inventory(ctx)
	if err != nil {
		return found, err
	}
	ids := slices.DeleteFunc(slices.Clone(roll.Points), func(x meta.PointID) bool {
		return x.Generation != c.ID.Generation || x.Compare(c.ID) >= 0
	})
	for len(ids) > 0 {
		middle := len(ids) / 2
		earlier, err := c.Archive.Point(ctx, ids[middle])
		if IsDamage(err) || objects.CauseOf(err) == objects.Missing {
			ids = slices.Delete(ids, middle, middle+1)
			continue
		}
		if err != nil {
			return EarlierPartition{}, err
		}
		if p := earlier.ByID()[id.TopicID].Partition(id.Partition); p.Version < version {
			found, ids = EarlierPartition{earlier.Head, p}, ids[middle+1:]
		} else {
			ids = ids[:middle]
		}
	}
	return found, nil
}
