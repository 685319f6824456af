package archivestore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// searchLimit is the time limit for searching the restore points for the newest one that contains a topic.
const searchLimit = 20 * time.Second

// ChosenPoint is a loaded restore point together with its archive. Callers must not modify it.
type ChosenPoint struct {
	Archive Archive
	ID      meta.PointID
	*archive.Point
	// Skipped lists newer restore points that might have matched the choice but cannot be read. The list has a size
	// limit.
	Skipped []archivecall.PointInfo

	onlyTopic archive.TopicID // onlyTopic, if set, selects among topics of the same name; see archivecall.Choice.TopicID.
}

// Choose reads the restore point that `choice` selects. Unless `choice` names a point, the result is the newest
// point that contains all of `topics`. A point in which one of the topics was still being restored is chosen only
// if no other point matches.
func (r *Reader) Choose(ctx context.Context, choice archivecall.Choice, own string, topics []string) (*ChosenPoint, error) {
	if choice.TopicID != (archive.TopicID{}) && len(topics) != 1 {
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
	s := pointSearch{r: r, a: a, choice: choice, topics: topics}
	c, err := s.run(ctx, ids)
	if err == nil {
		s.skipped, err = r.withoutExpired(ctx, a, s.skipped)
	}
	switch {
	case err != nil:
		return nil, err
	case c == nil:
		return nil, s.failure()
	}
	c.Skipped = s.skipped
	return c, nil
}

// pointSearch goes through restore points from newest to oldest, to find the newest point that contains the given
// topics.
type pointSearch struct {
	r      *Reader
	a      Archive
	choice archivecall.Choice
	topics []string

	missingTopic string // missingTopic is a wanted topic that the last readable restore point did not contain.
	skipped      []archivecall.PointInfo
}

// run returns the newest of the restore points `ids` that contains all wanted topics, or nil if none does.
func (s *pointSearch) run(ctx context.Context, ids []meta.PointID) (filling *ChosenPoint, _ error) {
	began := s.r.Clock.Now()
	for _, id := range slices.Backward(ids) {
		if s.r.Clock.Since(began) > searchLimit {
			return nil, refuse("no readable point after %s has %s; if an earlier one has, choose it with --time", id, s.wantedText())
		}
		read, err := s.r.Read(ctx, s.a, id)
		switch {
		case IsDamage(err) && s.choice.SkipUnreadable && s.choice.Point == "":
			s.skip(id, err)
			continue
		case IsDamage(err):
			return nil, pointError{s.a.ID, id, fmt.Errorf("read point %s: %w", id, err)}
		case err != nil:
			return nil, fmt.Errorf("read point %s: %w", id, err)
		// This point is too new. It is a candidate only because its header was unreadable a moment ago.
		case s.choice.Time != 0 && read.Finished > s.choice.Time:
			continue
		}
		c := &ChosenPoint{Archive: s.a, ID: id, Point: read.Point, onlyTopic: s.choice.TopicID}
		if s.choice.Group != "" && len(c.CommitsOf(s.choice.Group)) == 0 {
			continue
		}
		byName := c.byName()
		i := slices.IndexFunc(s.topics, func(name string) bool { return byName[name] == nil })
		if i < 0 {
			i = slices.IndexFunc(s.topics, func(name string) bool { return byName[name].IsBeingRestored() })
			filling = cmp.Or(filling, c)
		}
		if i < 0 {
			return c, nil
		}
		s.missingTopic = s.topics[i]
	}
	return filling, nil
}

func (s *pointSearch) skip(id meta.PointID, why error) {
	if len(s.skipped) < archivecall.ItemsMax {
		s.skipped = append(s.skipped, unreadable(id, why))
	}
}

func (s *pointSearch) wantedText() string {
	switch {
	case s.missingTopic == "" && s.choice.Group != "":
		return fmt.Sprintf("offsets of group %.300q", s.choice.Group)
	case s.missingTopic == "":
		return "what is asked for"
	case s.choice.TopicID != archive.TopicID{}:
		return fmt.Sprintf("topic %.300q with the id %s", s.missingTopic, kafka.TopicID(s.choice.TopicID))
	}
	return fmt.Sprintf("topic %.300q", s.missingTopic)
}

// failure returns an error that explains why no restore point matched.
func (s *pointSearch) failure() error {
	switch {
	case len(s.skipped) > 0:
		first := s.skipped[0]
		return objects.Errorf(first.Error.Cause, "no readable point has %s, and point %s cannot be read: %s", s.wantedText(), first.Point,
			first.Error.Text)
	case s.choice.Point != "":
		return refuse("point %s has no %s", s.choice.Point, s.wantedText())
	case s.choice.Time != 0:
		return refuse("no point that was finished by %s has %s; `holdfast archive list` shows the later ones",
			timeText(int64(s.choice.Time)), s.wantedText())
	case s.choice.Group != "":
		return refuse("no point of archive %s has %s; check the group's name", s.a.ID, s.wantedText())
	case s.missingTopic == kafka.SchemasTopic:
		return refuse("no point of archive %s has schemas: none was registered when they were made", s.a.ID)
	}
	return refuse("no point of archive %s has %s; check its name, and whether it has archive.enable=false. If it is "+
		"new, `holdfast archive point` makes a point with it", s.a.ID, s.wantedText())
}

// candidates returns the restore points that `choice` allows, oldest first. Without an error, the result is never
// empty.
func (r *Reader) candidates(ctx context.Context, a Archive, choice archivecall.Choice) ([]meta.PointID, error) {
	id, isNamed := archive.ParsePointID(choice.Point)
	// Avoid listing the store: a verification names its restore point in every call, and listing a year of points
	// takes dozens of requests.
	if isNamed {
		if _, err := a.Head(ctx, id); objects.CauseOf(err) != objects.Missing && (err == nil || IsDamage(err)) {
			return []meta.PointID{id}, nil
		}
	}
	roll, err := r.inventory(ctx, a)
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

// finishedBy returns the restore points that precede the first point known to have finished after the time `at`. It
// uses a binary search.
func finishedBy(ctx context.Context, a Archive, ids []meta.PointID, at kafka.Timestamp) ([]meta.PointID, error) {
	var later archive.Head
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

// firstHead returns the index and header of the first readable restore point in `ids`. The index is len(ids) if all
// are damaged.
func firstHead(ctx context.Context, a Archive, ids []meta.PointID) (int, archive.Head, error) {
	for i, id := range ids {
		if h, err := a.Head(ctx, id); !IsDamage(err) {
			return i, h, err
		}
	}
	return len(ids), archive.Head{}, nil
}

// byName maps each name to the topic that can be restored under that name. If no live topic has a name, the name
// maps to the most recently deleted topic.
func (c *ChosenPoint) byName() map[string]*archive.Topic {
	all := map[string]*archive.Topic{}
	for i := range c.Body.Topics { // Deleted topics come first, in order of deletion, so later entries win.
		if t := &c.Body.Topics[i]; !t.Excluded && cmp.Or(c.onlyTopic, t.ID) == t.ID {
			all[t.Name] = t
		}
	}
	return all
}

// Topic returns the topic that can be restored under `name`, or nil. To look up many names, use Named.
func (c *ChosenPoint) Topic(name string) *archive.Topic { return c.byName()[name] }

// CommitsOf returns the committed offsets that the restore point has for a group.
func (c *ChosenPoint) CommitsOf(group string) []archive.Commit {
	if i := slices.IndexFunc(c.Body.Groups, func(g archive.Group) bool { return g.Name == group }); i >= 0 {
		return c.Body.Groups[i].Commits
	}
	return nil
}

// Named returns the topics with the given names, plus the schema registry's topic, which is needed to decode their
// records. If `names` is empty, Named returns all topics of the restore point.
func (c *ChosenPoint) Named(names []string) (list []archive.Topic) {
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
