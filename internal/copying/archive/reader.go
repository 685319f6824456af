package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

const (
	// ListedMax is how many of the newest points a list has: three weeks at the default interval.
	ListedMax = 2000
	// searchLimit bounds the search for the last point that had a topic.
	searchLimit = 20 * time.Second
)

// Reader answers the calls that only read a store. It is safe for concurrent use.
type Reader struct {
	Store objects.Store
	Clock clock.Clock

	last atomic.Pointer[Chosen] // a verification asks for one point again and again
}

// Chosen is a point with its archive. Nobody changes it.
type Chosen struct {
	Archive Archive
	ID      meta.PointID
	*catalog.Point
}

func refuse(format string, args ...any) error {
	return objects.Errorf(archivecall.Refused, format, args...)
}

// Answer answers List, Show and Verify. own is the archive that is meant unless the call names one; empty: the only one.
func (r *Reader) Answer(ctx context.Context, call archivecall.Call, own string) (a archivecall.Answer) {
	var err error
	if call.Kind == archivecall.List {
		a, err = r.list(ctx, call.Choice.Archive, own)
		a.Error = objects.ErrorOf(err)
		return a
	}
	if call.Kind == archivecall.Verify && call.Place == (archivecall.Place{}) { // the point itself is verified, too
		r.last.Store(nil)
	}
	c, err := r.Choose(ctx, call.Choice, own, call.Topics)
	if err != nil {
		return archivecall.Answer{Error: objects.ErrorOf(err)}
	}
	a.Archive, a.Point = c.Archive.ID, &c.Head
	if call.Kind == archivecall.Verify {
		a.Verified, err = c.Verify(ctx, r.Clock, call.Topics, call.Place)
	} else {
		a.Topics, a.Groups = c.Named(call.Topics), c.Body.Groups
	}
	a.Error = objects.ErrorOf(err)
	return a
}

// Archive finds the one that is meant.
func (r *Reader) Archive(ctx context.Context, named, own string) (Archive, error) {
	if named == "" && own != "" {
		named = own
	}
	if named != "" && catalog.IsArchiveID(named) {
		a := Archive{r.Store, named}
		if err := a.find(ctx); objects.CauseOf(err) != objects.NoStore || named == own {
			return a, err
		}
	}
	all, err := All(ctx, r.Store)
	switch {
	case err != nil:
		return Archive{}, err
	case len(all) == 0:
		return Archive{}, objects.Errorf(objects.NoStore,
			"the store has no archive: it is another one, or `holdfast archive init` has not run")
	case named != "":
		return Archive{}, refuse("the store has no archive %.40q; it has %s", named, Describe(all))
	case len(all) > 1:
		return Archive{}, refuse("the store has %d archives; choose one with --archive: %s", len(all), Describe(all))
	}
	return Archive{r.Store, all[0].ID}, nil
}

// Describe names the newest archives of a list.
func Describe(all []catalog.Marker) string {
	var parts []string
	for _, m := range all[max(0, len(all)-5):] {
		if m.Created == 0 {
			parts = append(parts, m.ID)
			continue
		}
		parts = append(parts, fmt.Sprintf("%s (begun by cluster %.40s at %s)", m.ID, m.Cluster, timeText(int64(m.Created))))
	}
	return strings.Join(parts, ", ")
}

func timeText(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }

func (r *Reader) list(ctx context.Context, named, own string) (answer archivecall.Answer, err error) {
	if answer.Archives, err = All(ctx, r.Store); err != nil || named+own == "" && len(answer.Archives) != 1 {
		return answer, err
	}
	a, err := r.Archive(ctx, named, own)
	if err != nil {
		return answer, err
	}
	roll, err := a.Roll(ctx)
	if err != nil {
		return answer, err
	}
	ids := roll.Points[max(0, len(roll.Points)-ListedMax):]
	listed := make([]archivecall.Listed, len(ids))
	err = each(len(ids), func(i int) error {
		h, err := a.Head(ctx, ids[i])
		if listed[i].Head = h; IsDamage(err) {
			listed[i], err = archivecall.Listed{Head: catalog.Head{Point: ids[i].String()}, Error: objects.ErrorOf(err)}, nil
		}
		return err
	})
	if err != nil {
		return answer, err
	}
	hasExpired := func(l archivecall.Listed) bool { return l.Error != nil && l.Error.Cause == objects.Missing }
	answer.Archive, answer.Conflict, answer.Points = a.ID, roll.HasConflict(), slices.DeleteFunc(listed, hasExpired)
	return answer, nil
}

// Choose reads the point that is meant. Unless that is named, it is the newest that has the topics. One in which
// a restore is filling them counts only if there is no other.
func (r *Reader) Choose(ctx context.Context, choice archivecall.Choice, own string, topics []string) (*Chosen, error) {
	a, err := r.Archive(ctx, choice.Archive, own)
	if err != nil {
		return nil, err
	}
	ids, err := candidates(ctx, a, choice)
	if err != nil {
		return nil, err
	}
	began, lacks := r.Clock.Now(), ""
	var filling *Chosen
	for _, id := range slices.Backward(ids) {
		if r.Clock.Since(began) > searchLimit {
			return nil, refuse("no point after %s has topic %.300q; if an earlier one has, choose it with --time", id, lacks)
		}
		c, err := r.Read(ctx, a, id)
		if err != nil {
			return nil, fmt.Errorf("read point %s: %w", id, err)
		}
		i := slices.IndexFunc(topics, func(name string) bool { return c.Topic(name) == nil })
		if i < 0 {
			i = slices.IndexFunc(topics, func(name string) bool { return c.Topic(name).IsBeingRestored() })
			filling = cmp.Or(filling, c)
		}
		if i < 0 {
			return c, nil
		}
		lacks = topics[i]
	}
	if filling != nil {
		return filling, nil
	}
	if choice.Point != "" {
		return nil, refuse("point %s has no topic %.300q", choice.Point, lacks)
	}
	if choice.Time != 0 {
		return nil, refuse("no point that was finished by %s has topic %.300q; `holdfast archive list` shows the later ones",
			timeText(int64(choice.Time)), lacks)
	}
	return nil, refuse("no point of archive %s has topic %.300q; check its name, and whether it has archive.enable=false. If it is "+
		"new, `holdfast archive point` makes a point with it", a.ID, lacks)
}

// Read reads one point, or has it still.
func (r *Reader) Read(ctx context.Context, a Archive, id meta.PointID) (*Chosen, error) {
	if c := r.last.Load(); c != nil && c.Archive.ID == a.ID && c.ID == id {
		return c, nil
	}
	p, err := a.Point(ctx, id)
	if err != nil {
		return nil, err
	}
	c := &Chosen{a, id, p}
	r.last.Store(c)
	return c, nil
}

// candidates are the points that a choice allows, the oldest first. There is at least one.
func candidates(ctx context.Context, a Archive, choice archivecall.Choice) ([]meta.PointID, error) {
	roll, err := a.Roll(ctx)
	id, _ := catalog.ParsePointID(choice.Point)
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
	var first catalog.Head
	n := sort.Search(len(roll.Points), func(i int) bool {
		h, failed := a.Head(ctx, roll.Points[i])
		if failed != nil && objects.CauseOf(failed) != objects.Missing { // else it has just expired
			err = failed
		}
		if h.Finished > choice.Time {
			first = h
		}
		return h.Finished > choice.Time
	})
	if err == nil && n == 0 {
		err = refuse("no point was finished by %s; the oldest is of %s. Choose a later time, or leave it out for the newest",
			timeText(int64(choice.Time)), timeText(int64(first.Finished)+999))
	}
	return roll.Points[:n], err
}

// Topic is the one that can be restored under a name, or nil. Without one that is in use, it is the one that was deleted last.
func (c *Chosen) Topic(name string) (found *catalog.Topic) {
	for i := range c.Body.Topics { // deleted ones come first, in the order of their deletion
		if t := &c.Body.Topics[i]; t.Name == name && !t.Excluded {
			found = t
		}
	}
	return found
}

// Named are the topics of these names, or with none all.
func (c *Chosen) Named(names []string) (list []catalog.Topic) {
	if len(names) == 0 {
		return c.Body.Topics
	}
	for _, name := range names {
		if t := c.Topic(name); t != nil {
			list = append(list, *t)
		}
	}
	return list
}
