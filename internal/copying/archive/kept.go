package archive

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// Kept is what a sweep goes by: the oldest point that is kept, and the expired ones that linger in the store. Any reader may choose
// one of those, so it keeps its objects until it is deleted itself.
type Kept struct {
	oldestID  meta.PointID
	oldest    map[kafka.TopicID]*catalog.Topic
	lingering map[meta.PointID]map[kafka.TopicID]*catalog.Topic // nil for one that has gone
}

// Kept reads the points.
func (a Archive) Kept(ctx context.Context, roll catalog.Roll, oldest meta.PointID, lingering []meta.PointID) (*Kept, error) {
	point, err := a.ListedPoint(ctx, roll, oldest)
	if err != nil {
		return nil, err
	}
	k := &Kept{oldestID: oldest, oldest: point.ByID(), lingering: map[meta.PointID]map[kafka.TopicID]*catalog.Topic{}}
	unjudged := roll.UnjudgedBefore(oldest.Generation)
	for _, id := range lingering {
		switch point, err := a.Point(ctx, id); {
		case objects.CauseOf(err) == objects.Missing && !slices.Contains(unjudged, id): // the controller has just deleted it
			k.lingering[id] = nil
		case err != nil:
			return nil, fmt.Errorf("read the expired point %s, which is still in the store: %w", id, err)
		default:
			k.lingering[id] = point.ByID()
		}
	}
	return k, nil
}

// Covers reports whether a sweep by it spares these points. It does so for all that have expired since it was read.
func (k *Kept) Covers(lingering []meta.PointID) bool {
	return !slices.ContainsFunc(lingering, func(id meta.PointID) bool {
		_, wasRead := k.lingering[id]
		return !wasRead && id.Compare(k.oldestID) < 0
	})
}

// Of is what Sweep.Partition takes.
func (k *Kept) Of(id kafka.TopicIDPartition) (oldest catalog.Partition, lingering []catalog.Partition) {
	for _, point := range k.lingering {
		lingering = append(lingering, point[id.TopicID].Partition(id.Partition))
	}
	slices.SortFunc(lingering, func(x, y catalog.Partition) int { return int(x.Version - y.Version) })
	return k.oldest[id.TopicID].Partition(id.Partition), slices.Compact(lingering)
}

// Lingers reports whether an expired point that is still in the store has a topic.
func (k *Kept) Lingers(id kafka.TopicID) bool {
	for _, point := range k.lingering {
		if point[id] != nil {
			return true
		}
	}
	return false
}

// ListedPoint reads the oldest point that is kept. One that the store does not list cannot be chosen by any restore.
func (a Archive) ListedPoint(ctx context.Context, roll catalog.Roll, id meta.PointID) (*catalog.Point, error) {
	if err := a.isListed(roll, id); err != nil {
		return nil, err
	}
	point, err := a.Point(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("read the oldest point that is kept: %w", err)
	}
	return point, nil
}

// FindListed is ListedPoint for who needs only to know that it is there.
func (a Archive) FindListed(ctx context.Context, roll catalog.Roll, id meta.PointID) error {
	if err := a.isListed(roll, id); err != nil {
		return err
	}
	if _, err := a.Head(ctx, id); err != nil {
		return fmt.Errorf("read the oldest point that is kept: %w", err)
	}
	return nil
}

func (a Archive) isListed(roll catalog.Roll, id meta.PointID) error {
	if _, is := slices.BinarySearchFunc(roll.Points, id, meta.PointID.Compare); !is {
		return objects.Errorf(objects.Missing, "the store does not list the oldest point that is kept, %s",
			a.path(catalog.PointName(id, catalog.KindPoint)))
	}
	return nil
}

// FindClaim looks whether the claim of the owner is listed and can be read. A store that has lost it may have lost a later one, too.
func (a Archive) FindClaim(ctx context.Context, roll catalog.Roll, of *meta.Archive) error {
	const cure = "if it is lost, `holdfast archive init` puts it back"
	own := meta.PointID{Generation: of.Generation, Random: of.Claim}
	name := catalog.PointName(own, catalog.KindClaim)
	if !slices.Contains(roll.Claims, own) {
		return objects.Errorf(objects.Missing, "the store does not list this cluster's claim, %s; %s", a.path(name), cure)
	}
	if _, err := a.get(ctx, name, 0, 1); err != nil {
		return fmt.Errorf("read this cluster's claim: %w; %s", err, cure)
	}
	return nil
}
