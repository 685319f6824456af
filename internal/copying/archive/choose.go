package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// searchLimit bounds the search for the last point that had a topic.
const searchLimit = 20 * time.Second

// Chosen is a point with its archive. Nobody changes it.
type Chosen struct {
	Archive Archive
	ID      meta.PointID
	*catalog.Point
	// Passed are the first newer points that the choice may have meant, and that cannot be read.
	Passed []archivecall.Listed

	only catalog.TopicID // see archivecall.Choice.TopicID
}

// Choose reads the point that is meant. Unless that is named, it is the newest that has the topics. One in which
// a restore is filling them counts only if there is no other.
func (r *Reader) Choose(ctx context.Context, choice archivecall.Choice, own string, topics []string) (*Chosen, error) {
	if choice.TopicID != (catalog.TopicID{}) && len(topics) != 1 {
		return nil, refuse("an id chooses among the topics of one name, so it needs exactly one")
	}
	a, err := r.Archive(ctx, choice.Archive, own)
	if err != nil {
		return nil, err
	}
	ids, err := r.candidates(ctx, a, choice)
	if err != nil {
		return nil, err
	}
	s := search{r: r, a: a, choice: choice, topics: topics}
	c, err := s.run(ctx, ids)
	if err == nil {
		s.passed, err = r.withoutExpired(ctx, a, s.passed)
	}
	switch {
	case err != nil:
		return nil, err
	case c == nil:
		return nil, s.failure()
	}
	c.Passed = s.passed
	return c, nil
}

// search goes back through the points, for the newest that has some topics.
type search struct {
	r      *Reader
	a      Archive
	choice archivecall.Choice
	topics []string

	lacks  string // the topic that the last readable point has lacked
	passed []archivecall.Listed
}

// run returns nil if no point has the topics.
func (s *search) run(ctx context.Context, ids []meta.PointID) (filling *Chosen, _ error) {
	began := s.r.Clock.Now()
	for _, id := range slices.Backward(ids) {
		if s.r.Clock.Since(began) > searchLimit {
			return nil, refuse("no readable point after %s has %s; if an earlier one has, choose it with --time", id, s.wanted())
		}
		read, err := s.r.Read(ctx, s.a, id)
		switch {
		case IsDamage(err) && s.choice.PassOver && s.choice.Point == "":
			s.pass(id, err)
			continue
		case IsDamage(err):
			return nil, pointError{s.a.ID, id, fmt.Errorf("read point %s: %w", id, err)}
		case err != nil:
			return nil, fmt.Errorf("read point %s: %w", id, err)
		case s.choice.Time != 0 && read.Finished > s.choice.Time: // its head could not be read a moment ago
			continue
		}
		c := &Chosen{Archive: s.a, ID: id, Point: read.Point, only: s.choice.TopicID}
		byName := c.byName()
		i := slices.IndexFunc(s.topics, func(name string) bool { return byName[name] == nil })
		if i < 0 {
			i = slices.IndexFunc(s.topics, func(name string) bool { return byName[name].IsBeingRestored() })
			filling = cmp.Or(filling, c)
		}
		if i < 0 {
			return c, nil
		}
		s.lacks = s.topics[i]
	}
	return filling, nil
}

func (s *search) pass(id meta.PointID, why error) {
	if len(s.passed) < archivecall.NotesMax {
		s.passed = append(s.passed, unreadable(id, why))
	}
}

func (s *search) wanted() string {
	switch {
	case s.lacks == "":
		return "what is asked for"
	case s.choice.TopicID != catalog.TopicID{}:
		return fmt.Sprintf("topic %.300q with the id %s", s.lacks, kafka.TopicID(s.choice.TopicID))
	}
	return fmt.Sprintf("topic %.300q", s.lacks)
}

// failure says why no point was found.
func (s *search) failure() error {
	switch {
	case len(s.passed) > 0:
		first := s.passed[0]
		return objects.Errorf(first.Error.Cause, "no readable point has %s, and point %s cannot be read: %s", s.wanted(), first.Point,
			first.Error.Text)
	case s.choice.Point != "":
		return refuse("point %s has no %s", s.choice.Point, s.wanted())
	case s.choice.Time != 0:
		return refuse("no point that was finished by %s has %s; `holdfast archive list` shows the later ones",
			timeText(int64(s.choice.Time)), s.wanted())
	case s.lacks == kafka.SchemasTopic:
		return refuse("no point of archive %s has schemas: none was registered when they were made", s.a.ID)
	}
	return refuse("no point of archive %s has %s; check its name, and whether it has archive.enable=false. If it is "+
		"new, `holdfast archive point` makes a point with it", s.a.ID, s.wanted())
}

// candidates are the points that a choice allows, the oldest first. There is at least one.
func (r *Reader) candidates(ctx context.Context, a Archive, choice archivecall.Choice) ([]meta.PointID, error) {
	id, isNamed := catalog.ParsePointID(choice.Point)
	if isNamed { // a verification names its point in each call, and the list of a year takes dozens of requests
		if _, err := a.Head(ctx, id); objects.CauseOf(err) != objects.Missing && (err == nil || IsDamage(err)) {
			return []meta.PointID{id}, nil
		}
	}
	roll, err := r.roll(ctx, a)
	switch {
	case err != nil:
		return nil, err
	case choice.Point != "" && !slices.Contains(roll.Points, id):
		return nil, refuse("archive %s has no point %.60q, or that has expired; `holdfast archive list` shows its points",
			a.ID, choice.Point)
	case choice.Point != "":
		return []meta.PointID{id}, nil
	case len(roll.Points) == 0:
		return nil, refuse("archive %s has no point yet; `holdfast archive list` shows whether its store has other archives", a.ID)
	case roll.HasConflict():
		return nil, refuse("two clusters have written points to archive %s; choose one of `holdfast archive list` with --point", a.ID)
	case choice.Time == 0:
		return roll.Points, nil
	}
	return finishedBy(ctx, a, roll.Points, choice.Time)
}

// finishedBy returns the points before the first that is known to be later than a time.
func finishedBy(ctx context.Context, a Archive, ids []meta.PointID, at kafka.Timestamp) ([]meta.PointID, error) {
	var later catalog.Head
	end := len(ids)
	for low, high := 0, len(ids); low < high; {
		middle := (low + high) / 2
		n, h, err := firstHead(ctx, a, ids[middle:high])
		switch {
		case err != nil:
			return nil, err
		case middle+n == high:
			high = middle
		case h.Finished > at:
			high, end, later = middle, middle+n, h
		default:
			low = middle + n + 1
		}
	}
	if end == 0 {
		return nil, refuse("no point was finished by %s; the oldest is of %s. Choose a later time, or leave it out for the newest",
			timeText(int64(at)), timeText(int64(later.Finished)+999))
	}
	return ids[:end], nil
}

// firstHead is that of the first point that can be read, with its index. That is len(ids) if none can.
func firstHead(ctx context.Context, a Archive, ids []meta.PointID) (int, catalog.Head, error) {
	for i, id := range ids {
		if h, err := a.Head(ctx, id); !IsDamage(err) {
			return i, h, err
		}
	}
	return len(ids), catalog.Head{}, nil
}

// byName has the topics that can be restored. Without one that is in use, a name means the topic that was deleted last.
func (c *Chosen) byName() map[string]*catalog.Topic {
	all := map[string]*catalog.Topic{}
	for i := range c.Body.Topics { // deleted ones come first, in the order of their deletion
		if t := &c.Body.Topics[i]; !t.Excluded && cmp.Or(c.only, t.ID) == t.ID {
			all[t.Name] = t
		}
	}
	return all
}

// Topic is the one that can be restored under a name, or nil. For many names, use Named.
func (c *Chosen) Topic(name string) *catalog.Topic { return c.byName()[name] }

// Named are the topics of these names, and the registry's, which their records need. With no name, they are all.
func (c *Chosen) Named(names []string) (list []catalog.Topic) {
	if len(names) == 0 {
		return c.Body.Topics
	}
	byName := c.byName()
	for _, name := range names {
		if t := byName[name]; t != nil && !t.IsRegistry {
			list = append(list, *t)
		}
	}
	if t := c.Registry(); t != nil {
		list = append(list, *t)
	}
	return list
}
