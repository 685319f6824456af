package archivestore

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
)

// side says whether a restore point comes before, among or after the points that list a given object. The
// invariants of package archive guarantee that those points are consecutive.
type side uint8

const (
	before side = iota
	among
	after
)

// Tracer uses binary search to find the restore points that list damaged objects. Each restore point that is read
// advances the search for all objects at once.
type Tracer struct {
	Archive
	// Unreadable collects the damaged restore points that the search had to skip.
	Unreadable map[meta.PointID]error
}

// boundary is one binary search: for the first restore point whose position relative to a damaged object is `side`
// or later.
type boundary struct {
	object *meta.DamagedObject
	side   side
	number int64
}

// Span is the range [First, Until) of the numbers of the restore points that list an object.
type Span struct{ First, Until int64 }

// Trace returns, for each damaged object, the range of restore points that list it. `points` must be of one
// ownership generation, oldest first, and the damaged objects must be sorted by key. `end` is the number that
// stands for "after the last point".
func (t *Tracer) Trace(ctx context.Context, points []meta.PointID, end int64, damaged []*meta.DamagedObject) ([]Span, error) {
	var edges []*boundary
	for _, f := range damaged {
		edges = append(edges, &boundary{f, among, end}, &boundary{f, after, end})
	}
	if err := t.narrow(ctx, points, edges); err != nil {
		return nil, err
	}
	spans := make([]Span, len(damaged))
	for i := range spans {
		spans[i] = Span{edges[2*i].number, edges[2*i+1].number}
	}
	return spans, nil
}

func (t *Tracer) narrow(ctx context.Context, points []meta.PointID, edges []*boundary) error {
	if len(points) == 0 || len(edges) == 0 {
		return nil
	}
	middle := len(points) / 2
	id := points[middle]
	point, err := t.Point(ctx, id)
	if IsDamage(err) {
		t.Unreadable[id] = err
		return t.narrow(ctx, slices.Concat(points[:middle], points[middle+1:]), edges)
	}
	if err != nil {
		return err
	}
	sides, err := t.sides(ctx, id, point.ByID(), edges)
	if err != nil {
		return err
	}
	var earlier, later []*boundary
	for i, e := range edges {
		if sides[i] < e.side {
			later = append(later, e)
			continue
		}
		e.number = id.Number
		earlier = append(earlier, e)
	}
	if err := t.narrow(ctx, points[:middle], earlier); err != nil {
		return err
	}
	return t.narrow(ctx, points[middle+1:], later)
}

// sides returns the position of the restore point `id` for each search in `edges`. It reads each partition's
// manifest only once.
func (t *Tracer) sides(ctx context.Context, id meta.PointID, topics map[kafka.TopicID]*archive.Topic, edges []*boundary) ([]side, error) {
	var firsts []int
	for i, e := range edges {
		if i == 0 || e.object.ID != edges[i-1].object.ID {
			firsts = append(firsts, i)
		}
	}
	sides := make([]side, len(edges))
	return sides, parallel.Try(len(firsts), readsAtOnce, func(n int) (err error) {
		partition := edges[firsts[n]].object.ID
		topic := topics[partition.TopicID]
		c := &manifestLookup{a: t.Archive, dir: archive.Dir(partition), object: topic.Partition(partition.Partition).Manifest}
		for i := firsts[n]; err == nil && i < len(edges) && edges[i].object.ID == partition; i++ {
			if i > 0 && edges[i].object == edges[i-1].object {
				sides[i] = sides[i-1]
			} else {
				sides[i], err = sideOf(ctx, edges[i].object, id, topic, c)
			}
		}
		return err
	})
}

// sideOf returns whether the restore point `id` comes before, among or after the points that list the damaged
// object `f`. `topic` is nil if the point does not contain the object's topic.
func sideOf(ctx context.Context, f *meta.DamagedObject, id meta.PointID, topic *archive.Topic, c *manifestLookup) (side, error) {
	made, _ := archive.VersionOf(f.Name)
	switch {
	case topic == nil && id.Number >= f.In.Number: // The topic was purged before this point.
		return after, nil
	case topic.Partition(f.ID.Partition).Version < made:
		return before, nil
	case c.object.Name == f.Name:
		return among, nil
	case f.IsManifest() || c.object.Name == "":
		return after, nil
	}
	lists, err := c.lists(ctx, EntryOf(f), nil)
	if lists || IsDamage(err) { // If the manifest or page is unreadable, assume that it lists the object.
		return among, nil
	}
	return after, err
}
