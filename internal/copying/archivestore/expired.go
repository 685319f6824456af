package archivestore

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// Horizon determines, from the store alone, the oldest restore point that the archive's owner has retained. All
// points that compare lower have expired. The result may lag the owner by one point.
//
// The value comes from the newest point of an ownership generation, unless that point is damaged or may have been
// written by a cloned cluster. Earlier generations count too, because a new ownership claim does not undo an
// expiry.
func (a Archive) Horizon(ctx context.Context, roll archive.Inventory) (meta.PointID, error) {
	cleared := roll.ImpliedHorizon()
	for points := roll.Points; len(points) > 0 && points[len(points)-1].Compare(cleared) >= 0; {
		newest := points[len(points)-1]
		h, err := a.Head(ctx, newest)
		if err != nil && !IsDamage(err) {
			return meta.PointID{}, err
		}
		if err == nil && h.Horizon != 0 && !roll.IsContested(newest.Generation) {
			return meta.PointID{Generation: newest.Generation, Number: h.Horizon}, nil
		}
		n, _ := slices.BinarySearchFunc(points, meta.PointID{Generation: newest.Generation}, meta.PointID.Compare)
		points = points[:n]
	}
	return cleared, nil
}

// HasExpired reports whether a restore point has expired, using only the store and no cluster metadata. Points are
// deleted oldest first, so a point that is older than every listed point also counts as expired.
func (a Archive) HasExpired(ctx context.Context, id meta.PointID) (bool, error) {
	roll, err := a.Inventory(ctx)
	if err != nil {
		return false, err
	}
	if len(roll.Points) > 0 && id.Compare(roll.Points[0]) < 0 {
		return true, nil
	}
	horizon, err := a.Horizon(ctx, roll)
	return id.Compare(horizon) < 0, err
}

// OrExpired replaces a missing-object error with ExpiredError if the restore point `id` has expired, since the
// object was then deleted on purpose. Otherwise, or if expiry cannot be determined, it returns `err` unchanged.
func (a Archive) OrExpired(ctx context.Context, id meta.PointID, err error) error {
	if objects.CauseOf(err) != objects.Missing {
		return err
	}
	if has, unknown := a.HasExpired(ctx, id); unknown != nil || !has {
		return err
	}
	return ExpiredError(id)
}

// ExpiredError returns the error for an object that is missing because its restore point has expired.
func ExpiredError(id meta.PointID) *objects.Error {
	return objects.Errorf(archivecall.Expired, "point %s has expired meanwhile, and the archive's owner has deleted its objects", id)
}

func blameExpiry(id meta.PointID, notes []archivecall.PartitionError) {
	for i := range notes {
		if notes[i].Cause == objects.Missing {
			notes[i].Error = *ExpiredError(id)
		}
	}
}

// HasObjectsOf reports whether the store lists every object that is needed to restore the topic `t` from this
// restore point.
func (c *ChosenPoint) HasObjectsOf(ctx context.Context, t *archive.Topic) (bool, error) {
	err := parallel.Try(len(t.Partitions), readsAtOnce, func(i int) error {
		dir := archive.Dir(partitionOf(t, i))
		needed, err := c.Archive.listedNames(ctx, dir, t.Partitions[i].Manifest, nil)
		if err != nil {
			return err
		}
		names, err := c.Archive.names(ctx, dir)
		for _, name := range names {
			delete(needed, name)
		}
		if err == nil && len(needed) > 0 {
			err = objects.Errorf(objects.Missing, "%s is missing in the store", slices.Min(slices.Collect(maps.Keys(needed))))
		}
		return err
	})
	if err != nil && !IsDamage(err) {
		return false, fmt.Errorf("look for the objects of topic %s: %w", t.Name, err)
	}
	return err == nil, nil
}

// markExpired sets the verdict "expired" on listed restore points that are older than the oldest retained point. An
// example is a point whose write reached the store only after the point had expired.
func (a Archive) markExpired(ctx context.Context, roll archive.Inventory, points []archivecall.PointInfo) error {
	horizon, err := a.Horizon(ctx, roll)
	for i := range points {
		// The name was formatted from a valid id, so it parses.
		if id, _ := archive.ParsePointID(points[i].Point); id.Compare(horizon) < 0 {
			points[i].Health = &archivecall.PointHealth{Verdict: archivecall.VerdictExpired}
		}
	}
	return err
}

func partitionOf(t *archive.Topic, index int) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: kafka.TopicID(t.ID), Partition: kafka.PartitionIndex(index)}
}
