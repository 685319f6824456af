package archivestore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/storage/objects"
)

// ListedMax is the maximum number of restore points in one reply: three weeks at the default interval. Each listed
// point costs a request to the store.
const ListedMax = 2000

// Reader handles the archive calls that only read a store. It is safe for concurrent use.
type Reader struct {
	Store    objects.Store
	Clock    clock.Clock
	Metadata MetadataSource // Metadata is nil without a cluster, and for a store that the cluster only restores from.

	// last caches the restore point that was read last, because a verification requests the same point repeatedly.
	last atomic.Pointer[ChosenPoint]
}

func refuse(format string, args ...any) error {
	return objects.Errorf(archivecall.Refused, format, args...)
}

// Handle serves a List, Show or Verify call. `own` is the id of the archive to use if the call names none. If `own`
// is empty too, the store's only archive is used.
func (r *Reader) Handle(ctx context.Context, call archivecall.Call, own string) (a archivecall.Reply) {
	var err error
	if call.Kind == archivecall.List {
		a, err = r.list(ctx, call.Choice.Archive, own, call.Page)
		a.Error = objects.ErrorOf(err)
		return a
	}
	// A new verification drops the cache, so that the restore point's own object is verified too.
	if call.Kind == archivecall.Verify && call.Position == (archivecall.VerifyPosition{}) {
		r.last.Store(nil)
	}
	if c := r.last.Load(); call.Kind == archivecall.Verify && c != nil && c.isNamed(call.Choice, own) {
		return r.continueVerify(ctx, c, call, own)
	}
	c, err := r.Choose(ctx, call.Choice, own, call.Topics)
	if err != nil {
		return failedChoice(err)
	}
	a.Archive, a.Point, a.Skipped = c.Archive.ID, &c.Head, c.Skipped
	if call.Kind == archivecall.Verify {
		a = r.continueVerify(ctx, c, call, own)
		a.Skipped = c.Skipped
		return a
	}
	has, err := c.Archive.HasExpired(ctx, c.ID)
	if err != nil {
		return archivecall.Reply{Error: objects.ErrorOf(err)}
	}
	if has {
		a.Health = &archivecall.PointHealth{Verdict: archivecall.VerdictExpired}
	}
	a.Topics, a.Groups = c.Named(call.Topics), c.Body.Groups
	return a
}

func (c *ChosenPoint) isNamed(choice archivecall.Choice, own string) bool {
	return c.Archive.ID == cmp.Or(choice.Archive, own) && c.ID.String() == choice.Point && choice.TopicID == archive.TopicID{}
}

// continueVerify runs the next step of a verification. It lists the restore points only after finding damage, to
// tell damage from expiry. For slowly written partitions, the number of calls grows with the number of restore
// points, so a listing in every call would have quadratic cost.
func (r *Reader) continueVerify(ctx context.Context, c *ChosenPoint, call archivecall.Call, own string) archivecall.Reply {
	verified, err := c.Verify(ctx, r.Clock, call.Topics, call.Position)
	if len(verified.Damaged) > 0 {
		call.Choice.Point, call.Choice.Time = c.ID.String(), 0
		if _, err := r.Choose(ctx, call.Choice, own, call.Topics); err != nil {
			return archivecall.Reply{Error: objects.ErrorOf(err)}
		}
		if has, unknown := c.Archive.HasExpired(ctx, c.ID); unknown == nil && has {
			blameExpiry(c.ID, verified.Damaged)
		}
	}
	return archivecall.Reply{Archive: c.Archive.ID, Point: &c.Head, Verified: verified, Error: objects.ErrorOf(err)}
}

// Archive returns the archive with the id `named`, or else the archive `own`, or else the only archive in the
// store.
func (r *Reader) Archive(ctx context.Context, named, own string) (Archive, error) {
	if named == "" && own != "" {
		named = own
	}
	if named != "" && archive.IsArchiveID(named) {
		a := Archive{r.Store, named}
		if err := a.checkExists(ctx); objects.CauseOf(err) != objects.NoStore || named == own {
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
		return Archive{}, refuse("the store has %d archives; choose one with --archive: %s. `holdfast archive list` shows the "+
			"newest point and the topics of each", len(all), Describe(all))
	}
	return Archive{r.Store, all[0].ID}, nil
}

// Describe formats the five newest archives of `all` for a message.
func Describe(all []archive.Marker) string {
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

func (r *Reader) list(ctx context.Context, named, own string, page archivecall.Page) (answer archivecall.Reply, err error) {
	if answer.Archives, err = All(ctx, r.Store); err != nil || named+own == "" && len(answer.Archives) != 1 {
		return answer, err
	}
	a, err := r.Archive(ctx, named, own)
	if err != nil {
		return answer, err
	}
	roll, err := r.inventory(ctx, a)
	if err != nil {
		return answer, err
	}
	ids := roll.Points
	if before, isNamed := archive.ParsePointID(page.Before); isNamed {
		n, _ := slices.BinarySearchFunc(ids, before, meta.PointID.Compare)
		ids = ids[:n]
	}
	answer.Earlier = max(0, len(ids)-min(cmp.Or(max(page.Most, 0), ListedMax), ListedMax))
	answer.Archive, answer.Conflict = a.ID, roll.HasConflict()
	if answer.Points, err = r.heads(ctx, a, ids[answer.Earlier:]); err != nil {
		return answer, err
	}
	return answer, a.markExpired(ctx, roll, answer.Points)
}

// heads reads the headers of the given restore points. A damaged point is included with its error.
func (r *Reader) heads(ctx context.Context, a Archive, ids []meta.PointID) ([]archivecall.PointInfo, error) {
	listed := make([]archivecall.PointInfo, len(ids))
	err := parallel.Try(len(ids), readsAtOnce, func(i int) error {
		h, err := a.Head(ctx, ids[i])
		if listed[i].Head = h; IsDamage(err) {
			listed[i], err = unreadable(ids[i], err), nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return r.withoutExpired(ctx, a, listed)
}

func unreadable(id meta.PointID, why error) archivecall.PointInfo {
	return archivecall.PointInfo{Head: archive.Head{Point: id.String()}, Error: objects.ErrorOf(why)}
}

// withoutExpired removes the restore points that were deleted after they were listed. A point that is missing but
// still listed is kept, because the store has lost its data.
func (r *Reader) withoutExpired(ctx context.Context, a Archive, points []archivecall.PointInfo) ([]archivecall.PointInfo, error) {
	isMissing := func(l archivecall.PointInfo) bool { return l.Error != nil && l.Error.Cause == objects.Missing }
	if !slices.ContainsFunc(points, isMissing) {
		return points, nil
	}
	roll, err := r.inventory(ctx, a)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(points, func(l archivecall.PointInfo) bool {
		id, _ := archive.ParsePointID(l.Point) // The name was formatted from a valid id, so it parses.
		_, isListed := slices.BinarySearchFunc(roll.Points, id, meta.PointID.Compare)
		return isMissing(l) && !isListed
	}), nil
}

// Read returns a restore point, from the cache if that point was the last one read.
func (r *Reader) Read(ctx context.Context, a Archive, id meta.PointID) (*ChosenPoint, error) {
	if c := r.last.Load(); c != nil && c.Archive.ID == a.ID && c.ID == id {
		return c, nil
	}
	p, err := a.Point(ctx, id)
	if err != nil {
		return nil, err
	}
	c := &ChosenPoint{Archive: a, ID: id, Point: p}
	r.last.Store(c)
	return c, nil
}
