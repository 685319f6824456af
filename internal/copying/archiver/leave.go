package archiver

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/storage/objects"
)

const (
	// leaveFor is how long deletions begin by one look at the points.
	leaveFor = time.Minute
	// lingeringMax is how many expired points that cannot be deleted a sweep reads and spares. With more, it waits.
	lingeringMax = 8
)

// leave is the permission to delete, with what it was given by. The image is newer than the roll.
type leave struct {
	*archive.Sweep
	roll  catalog.Roll
	image *meta.Image
}

// isFull reports whether the store has no room, if only for large chunks.
func (s *Service) isFull() bool { return s.reach.isFull() || s.uploader.lacksRoom() }

// mayDelete reports whether the store is worth a try.
func (s *Service) mayDelete(claim controller.Claim) bool {
	_, works := s.reach.archive(claim.Archive)
	return works || s.reach.isFull()
}

// isHeld reports whether the metadata lets nothing be deleted. The status says why.
func (s *Service) isHeld(image *meta.Image) bool {
	return controller.WhyNothingExpires(image, s.o.Broker.Settings()) != ""
}

// keepsObjects is isHeld for objects. They also stay while a kept point is damaged, and only the horizon may move beyond that.
// And they stay while a point is restored that has expired, and could not be deleted so far.
func (s *Service) keepsObjects(image *meta.Image) bool {
	a := image.Archive()
	needsExpired := func(r *meta.Restore) bool { return r.IsRunning() && r.Archive == a.ID && a.HasExpired(r.Point) }
	return s.isHeld(image) || image.UnreadablePoint() != 0 || slices.ContainsFunc(image.Restores(), needsExpired)
}

// leave is what every deletion begins with: it lists the points, has the settings confirmed, and reads the claim.
func (s *Service) leave(ctx context.Context, claim controller.Claim) (leave, error) {
	a, err := s.o.Stores.Archive("", claim.Archive)
	if err != nil {
		return leave{}, err
	}
	now, noTime := s.o.Broker.Confirmer().Now()
	roll, err := s.rollOf(ctx, a, claim)
	if err != nil {
		return leave{}, err
	}
	confirmed, unconfirmed := s.o.Broker.Confirmer().Confirm(ctx, now)
	image, behind := s.current(ctx)
	if errors.Join(noTime, unconfirmed, behind) != nil || !isOf(image, claim) || s.isHeld(image) {
		return leave{}, errNotNow
	}
	if roll.Ownership(image) != meta.Owner && !s.o.Faults.Plants(s.o.Faults.AnyOwner) {
		return leave{}, errNotNow
	}
	if err := a.FindClaim(ctx, roll, image.Archive()); err != nil && !s.o.Faults.Plants(s.o.Faults.AnyListing) {
		return leave{}, err
	}
	mayGoOn := func() error {
		if image := s.o.Quorum.Image(); !isOf(image, claim) || s.keepsObjects(image) {
			return errNotNow
		}
		return nil
	}
	return leave{&archive.Sweep{Archive: a, Of: image.Archive(), Confirmed: confirmed, MayGoOn: mayGoOn}, roll, image}, nil
}

// leaveForObjects is for deleting in the store. All stays while the oldest point that is kept is not there.
func (s *Service) leaveForObjects(ctx context.Context, claim controller.Claim) (leave, error) {
	l, err := s.leave(ctx, claim)
	if err == nil && l.Of.Horizon != 0 {
		err = cmp.Or(unlessHeldIsHidden(l.roll), s.unlessPassed(l, l.FindListed(ctx, l.roll, l.oldest())))
	}
	return l, err
}

// oldest is the point at the horizon, which is not 0.
func (l leave) oldest() meta.PointID { return l.image.Point(l.Of.Horizon).ID }

// unlessPassed: a point that has expired meanwhile may well be missing.
func (s *Service) unlessPassed(l leave, err error) error {
	if objects.CauseOf(err) == objects.Missing && s.o.Quorum.Image().Archive().Horizon != l.Of.Horizon {
		return errNotNow
	}
	return err
}

// clearing is one try at deleting what only expired points had. Its first fields are set.
type clearing struct {
	s     *Service
	claim controller.Claim
	// seen is the oldest expired point that an earlier try has found listed. The controller may be about to delete any other one.
	seen *meta.PointID

	sweep   *archive.Sweep
	kept    *archive.Kept
	uses    int
	givenAt time.Time
}

// renew comes before each partition. Its error is ofAll.
func (c *clearing) renew(ctx context.Context) error {
	if c.uses++; c.sweep != nil && c.uses < sweepAtOnce && c.s.now().Sub(c.givenAt) < leaveFor {
		return nil
	}
	c.end()
	l, err := c.s.leaveForObjects(ctx, c.claim)
	if err == nil {
		err = c.readKept(ctx, l)
	}
	if err != nil {
		return ofAll{err}
	}
	c.sweep, c.uses, c.givenAt = l.Sweep, 0, c.s.now()
	return nil
}

// readKept stays with the points that it has read where it can: a large one takes long, and the horizon moves with each interval.
func (c *clearing) readKept(ctx context.Context, l leave) (err error) {
	lingering := l.roll.Expired(l.Of)
	if c.s.o.Faults.Plants(c.s.o.Faults.ObjectsFirst) {
		lingering = nil
	}
	switch {
	case l.Of.Horizon == 0:
		return errNotNow
	case c.kept != nil && c.kept.Covers(lingering):
		return nil
	}
	if len(lingering) > 0 && *c.seen != lingering[0] {
		*c.seen = lingering[0]
		return errNotNow
	}
	if len(lingering) > lingeringMax {
		return refuse("%d expired points are still in the store, and keep their objects", len(lingering))
	}
	c.kept, err = l.Kept(ctx, l.roll, l.oldest(), lingering)
	return c.s.unlessPassed(l, err)
}

// end counts what was deleted.
func (c *clearing) end() {
	if c.sweep != nil {
		c.s.deleted.Add(c.sweep.Deleted)
		c.sweep = nil
	}
}
