package archivestore

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// Retained holds the restore points whose objects must not be deleted: the oldest unexpired point, and the expired
// points that are still in the store. A reader may still choose such an expired point, so its objects stay until
// the point itself is deleted.
type Retained struct {
	oldestID meta.PointID
	oldest   map[kafka.TopicID]*archive.Topic
	// lingering has the topics of each expired restore point that was still listed. The value is nil if the point
	// has since been deleted.
	lingering map[meta.PointID]map[kafka.TopicID]*archive.Topic
}

// ReadRetained reads the oldest unexpired restore point, and the expired points in `lingering`, which are still in
// the store.
func (a Archive) ReadRetained(ctx context.Context, roll archive.Inventory, oldest meta.PointID, lingering []meta.PointID) (*Retained,
	error) {
	point, err := a.ReadOldest(ctx, roll, oldest)
	if err != nil {
		return nil, err
	}
	k := &Retained{oldestID: oldest, oldest: point.ByID(), lingering: map[meta.PointID]map[kafka.TopicID]*archive.Topic{}}
	unjudged := roll.UnjudgedBefore(oldest.Generation)
	for _, id := range lingering {
		switch point, err := a.Point(ctx, id); {
		// The controller has just deleted this expired point.
		case objects.CauseOf(err) == objects.Missing && !slices.Contains(unjudged, id):
			k.lingering[id] = nil
		case err != nil:
			return nil, fmt.Errorf("read the expired point %s, which is still in the store: %w", id, err)
		default:
			k.lingering[id] = point.ByID()
		}
	}
	return k, nil
}

// Covers reports whether a deletion based on `k` keeps the objects of all restore points in `lingering`. Points
// that expired after `k` was read are always covered.
func (k *Retained) Covers(lingering []meta.PointID) bool {
	return !slices.ContainsFunc(lingering, func(id meta.PointID) bool {
		_, wasRead := k.lingering[id]
		return !wasRead && id.Compare(k.oldestID) < 0
	})
}

// Partitions returns the partition `id` as the oldest unexpired restore point has it, and as each expired but
// undeleted point has it. The results are the arguments of Sweep.Partition.
func (k *Retained) Partitions(id kafka.TopicIDPartition) (oldest archive.Partition, lingering []archive.Partition) {
	for _, point := range k.lingering {
		lingering = append(lingering, point[id.TopicID].Partition(id.Partition))
	}
	slices.SortFunc(lingering, func(x, y archive.Partition) int { return int(x.Version - y.Version) })
	return k.oldest[id.TopicID].Partition(id.Partition), slices.Compact(lingering)
}

// ExpiredHasTopic reports whether the topic is in an expired restore point that is still in the store.
func (k *Retained) ExpiredHasTopic(id kafka.TopicID) bool {
	for _, point := range k.lingering {
		if point[id] != nil {
			return true
		}
	}
	return false
}

// ReadOldest reads the oldest unexpired restore point, `id`. It fails if the store does not list the point, because
// no restore could choose an unlisted point.
func (a Archive) ReadOldest(ctx context.Context, roll archive.Inventory, id meta.PointID) (*archive.Point, error) {
	if err := a.checkListed(roll, id); err != nil {
		return nil, err
	}
	point, err := a.Point(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("read the oldest point that is kept: %w", err)
	}
	return point, nil
}

// CheckOldest is like ReadOldest, but reads only the header, to check that the restore point exists.
func (a Archive) CheckOldest(ctx context.Context, roll archive.Inventory, id meta.PointID) error {
	if err := a.checkListed(roll, id); err != nil {
		return err
	}
	if _, err := a.Head(ctx, id); err != nil {
		return fmt.Errorf("read the oldest point that is kept: %w", err)
	}
	return nil
}

func (a Archive) checkListed(roll archive.Inventory, id meta.PointID) error {
	if _, is := slices.BinarySearchFunc(roll.Points, id, meta.PointID.Compare); !is {
		return objects.Errorf(objects.Missing, "the store does not list the oldest point that is kept, %s",
			a.path(archive.PointName(id, archive.KindPoint)))
	}
	return nil
}

// CheckClaim returns an error unless the owner's claim object is listed and readable. A store that has lost this
// claim may also have lost a later claim by another cluster.
func (a Archive) CheckClaim(ctx context.Context, roll archive.Inventory, of *meta.Archive) error {
	const fix = "if it is lost, `holdfast archive init` puts it back"
	own := meta.PointID{Generation: of.Generation, Random: of.Claim}
	name := archive.PointName(own, archive.KindClaim)
	if !slices.Contains(roll.Claims, own) {
		return objects.Errorf(objects.Missing, "the store does not list this cluster's claim, %s; %s", a.path(name), fix)
	}
	if _, err := a.get(ctx, name, 0, 1); err != nil {
		return fmt.Errorf("read this cluster's claim: %w; %s", err, fix)
	}
	return nil
}
