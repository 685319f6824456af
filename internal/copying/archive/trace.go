package archive

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
)

// side is where a point lies to those that list an object. They follow each other, by the invariants of package catalog.
type side uint8

const (
	before side = iota
	among
	after
)

// Tracer finds the points that list damaged objects, by halving. Each point that it reads serves all of them.
type Tracer struct {
	Archive
	// Unreadable are the points that it has had to pass over.
	Unreadable map[meta.PointID]error
}

// edge is the search for the first point that lies on a side of a flaw, or beyond it.
type edge struct {
	flaw   *meta.Flaw
	side   side
	number int64
}

// Span has the numbers of the points that list an object: from First to below Until.
type Span struct{ First, Until int64 }

// Trace takes points of one generation, the oldest first, and flaws in the order of their keys. end stands for a point behind the last.
func (t *Tracer) Trace(ctx context.Context, points []meta.PointID, end int64, flaws []*meta.Flaw) ([]Span, error) {
	var edges []*edge
	for _, f := range flaws {
		edges = append(edges, &edge{f, among, end}, &edge{f, after, end})
	}
	if err := t.narrow(ctx, points, edges); err != nil {
		return nil, err
	}
	spans := make([]Span, len(flaws))
	for i := range spans {
		spans[i] = Span{edges[2*i].number, edges[2*i+1].number}
	}
	return spans, nil
}

func (t *Tracer) narrow(ctx context.Context, points []meta.PointID, edges []*edge) error {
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
	var earlier, later []*edge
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

// sides reads the manifest of each partition once.
func (t *Tracer) sides(ctx context.Context, id meta.PointID, topics map[kafka.TopicID]*catalog.Topic, edges []*edge) ([]side, error) {
	var firsts []int
	for i, e := range edges {
		if i == 0 || e.flaw.ID != edges[i-1].flaw.ID {
			firsts = append(firsts, i)
		}
	}
	sides := make([]side, len(edges))
	return sides, each(len(firsts), func(n int) (err error) {
		partition := edges[firsts[n]].flaw.ID
		topic := topics[partition.TopicID]
		c := &contents{a: t.Archive, dir: catalog.Dir(partition), object: topic.Partition(partition.Partition).Manifest}
		for i := firsts[n]; err == nil && i < len(edges) && edges[i].flaw.ID == partition; i++ {
			if i > 0 && edges[i].flaw == edges[i-1].flaw {
				sides[i] = sides[i-1]
			} else {
				sides[i], err = sideOf(ctx, edges[i].flaw, id, topic, c)
			}
		}
		return err
	})
}

// sideOf takes a nil topic for a point that lacks it.
func sideOf(ctx context.Context, f *meta.Flaw, id meta.PointID, topic *catalog.Topic, c *contents) (side, error) {
	made, _ := catalog.VersionOf(f.Name)
	switch {
	case topic == nil && id.Number >= f.In.Number: // it was purged
		return after, nil
	case topic.Partition(f.ID.Partition).Version < made:
		return before, nil
	case c.object.Name == f.Name:
		return among, nil
	case f.IsManifest() || c.object.Name == "":
		return after, nil
	}
	lists, err := c.lists(ctx, EntryOf(f), nil)
	if lists || IsDamage(err) { // a list that cannot be read clears no point
		return among, nil
	}
	return after, err
}
