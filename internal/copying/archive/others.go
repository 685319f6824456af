package archive

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// surveyLimit bounds the search for the topics that only other points have.
const surveyLimit = 5 * time.Second

// Others are the topics with records that a point lacks, and that other points have.
type Others struct {
	Topics []archivecall.Sighting // the newest first
	// Unsure: there may be more, because points could not be read, or not in time.
	Unsure bool
}

// Namesakes looks in all other points for topics of these names.
func (c *Chosen) Namesakes(ctx context.Context, now clock.Clock, names map[string]bool) (Others, error) {
	roll, err := c.Archive.Roll(ctx)
	if err != nil {
		return Others{}, err
	}
	return (&survey{c: c, points: roll.Points, names: names}).run(ctx, now)
}

// OnlyIn looks in some other points for topics of any name.
func (c *Chosen) OnlyIn(ctx context.Context, now clock.Clock, points []meta.PointID) (Others, error) {
	return (&survey{c: c, points: points}).run(ctx, now)
}

// survey halves the stretches between the points that it has read. A topic is in points that follow each other, and has a directory
// in the store if it has records. So most archives need no point read, and the others a few.
type survey struct {
	c      *Chosen
	points []meta.PointID
	names  map[string]bool // nil: all

	unseen     map[kafka.TopicID]bool // have a directory, and are in no point that was read
	known      map[kafka.TopicID]*catalog.Topic
	found      map[catalog.TopicID]sighted
	holders    map[int]holders // by the index of the point
	unreadable bool
}

type sighted struct {
	archivecall.Sighting
	index int
}

// holders sums up which topics are in use under the names in one point.
type holders struct {
	count int
	ids   catalog.TopicID // all of them, by exclusive or
}

// stretch is the points between two that were read.
type stretch struct{ low, high int }

func (s stretch) middle() int { return (s.low + s.high) / 2 }

func (s *survey) run(ctx context.Context, now clock.Clock) (Others, error) {
	stored, err := s.c.Archive.Topics(ctx)
	s.known, s.unseen = s.c.ByID(), map[kafka.TopicID]bool{}
	for _, id := range stored {
		if s.known[id] == nil {
			s.unseen[id] = true
		}
	}
	if err != nil || len(s.unseen) == 0 || len(s.points) == 0 {
		return Others{}, err
	}
	s.found, s.holders = map[catalog.TopicID]sighted{}, map[int]holders{}
	began, last := now.Now(), len(s.points)-1
	err = s.read(ctx, []int{0, last})
	open := slices.DeleteFunc([]stretch{{0, last}}, s.isSettled)
	for err == nil && len(open) > 0 && now.Since(began) < surveyLimit {
		n := min(len(open), readsAtOnce)
		var middles []int
		for _, x := range open[:n] {
			middles = append(middles, x.middle())
			open = append(open, stretch{x.low, x.middle()}, stretch{x.middle(), x.high})
		}
		err = s.read(ctx, middles)
		open = slices.DeleteFunc(open[n:], s.isSettled)
	}
	others := Others{Unsure: len(s.unseen) > 0 && (len(open) > 0 || s.unreadable)}
	for _, x := range slices.SortedFunc(maps.Values(s.found), newerFirst) {
		others.Topics = append(others.Topics, x.Sighting)
	}
	return others, err
}

func newerFirst(x, y sighted) int {
	return cmp.Or(cmp.Compare(y.index, x.index), cmp.Compare(x.Name, y.Name), slices.Compare(x.ID[:], y.ID[:]))
}

// isSettled reports whether a stretch has neither a topic that is looked for, nor a newer point of one that was found.
func (s *survey) isSettled(x stretch) bool {
	if x.high-x.low <= 1 {
		return true
	}
	for _, t := range s.found {
		if t.index == x.low {
			return false
		}
	}
	low := s.holders[x.low]
	return len(s.unseen) == 0 || s.names != nil && low.count == len(s.names) && low == s.holders[x.high]
}

func (s *survey) read(ctx context.Context, indexes []int) error {
	points := make([]*catalog.Point, len(indexes))
	err := each(len(indexes), func(i int) (err error) {
		if points[i], err = s.c.Archive.Point(ctx, s.points[indexes[i]]); IsDamage(err) {
			return nil
		}
		return err
	})
	for i, p := range points {
		if p == nil {
			s.unreadable = true
			continue
		}
		s.note(indexes[i], p)
	}
	return err
}

func (s *survey) note(index int, p *catalog.Point) {
	var h holders
	for i := range p.Body.Topics {
		t := &p.Body.Topics[i]
		if s.names != nil && !s.names[t.Name] {
			delete(s.unseen, kafka.TopicID(t.ID))
			continue
		}
		if !t.Deleted {
			h.add(t.ID)
		}
		if s.known[kafka.TopicID(t.ID)] != nil || t.Excluded || t.Offsets() == 0 {
			continue
		}
		delete(s.unseen, kafka.TopicID(t.ID))
		if index >= s.found[t.ID].index {
			s.found[t.ID] = sighted{SightingOf(t, p.Head), index}
		}
	}
	s.holders[index] = h
}

func (h *holders) add(id catalog.TopicID) {
	h.count++
	for i := range id {
		h.ids[i] ^= id[i]
	}
}

// SightingOf is that of a topic in a point.
func SightingOf(t *catalog.Topic, in catalog.Head) archivecall.Sighting {
	return archivecall.Sighting{Name: t.Name, ID: t.ID, Offsets: t.Offsets(), Point: in.Point, Finished: in.Finished}
}
