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
	// permitLifetime is how long new deletions may start on the basis of one listing of the restore points.
	leaveFor = time.Minute
	// lingeringMax is the maximum number of expired but undeleted restore points that a sweep reads in order to
	// keep their objects. If there are more, the sweep waits.
	lingeringMax = 8
)

// deletePermit is the permission to delete from the archive, with the store listing and the metadata that justified
// it. The metadata image is newer than the listing.
type leave struct {
	*archive.Sweep
	roll  catalog.Roll
	image *meta.Image
}

// isFull reports whether the store is out of space, even if only large chunks fail to fit.
func (s *Service) isFull() bool { return s.reach.isFull() || s.uploader.lacksRoom() }

// mayDelete reports whether a deletion is worth attempting: the store either works, or fails only because it is
// full.
func (s *Service) mayDelete(claim controller.Claim) bool {
	_, works := s.reach.archive(claim.Archive)
	return works || s.reach.isFull()
}

// isExpiryBlocked reports whether the metadata or the settings currently forbid all deletion from the archive. The
// backup status shows the reason.
func (s *Service) isHeld(image *meta.Image) bool {
	return controller.ExpiryBlocker(image, s.o.Broker.Settings()) != ""
}

// keepsObjects reports whether deleting objects is currently forbidden. Besides the cases of isExpiryBlocked,
// objects stay while a retained restore point is unreadable, although points may still expire then. Objects also
// stay while a restore reads an expired point that has not been deleted yet.
func (s *Service) keepsObjects(image *meta.Image) bool {
	a := image.Archive()
	needsExpired := func(r *meta.Restore) bool { return r.IsRunning() && r.Archive == a.ID && a.HasExpired(r.Point) }
	return s.isHeld(image) || image.UnreadablePoint() != 0 || slices.ContainsFunc(image.Restores(), needsExpired)
}

// permitDeletion runs the checks that precede every deletion. It lists the restore points, has the settings
// confirmed, and checks that this cluster's ownership claim is in the store.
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

// permitObjects is permitDeletion with further checks for deleting objects from the store. In particular, nothing
// is deleted while the oldest retained restore point is missing.
func (s *Service) leaveForObjects(ctx context.Context, claim controller.Claim) (leave, error) {
	l, err := s.leave(ctx, claim)
	if err == nil && l.Of.Horizon != 0 {
		err = cmp.Or(unlessHeldIsHidden(l.roll), s.unlessPassed(l, l.FindListed(ctx, l.roll, l.oldest())))
	}
	return l, err
}

// oldest returns the id of the oldest retained restore point. The archive's horizon must not be 0.
func (l leave) oldest() meta.PointID { return l.image.Point(l.Of.Horizon).ID }

// postponeIfExpired turns a missing-object error into errNotNow if more restore points have expired since the
// permit `l` was granted. The missing point may then have been deleted on purpose.
func (s *Service) unlessPassed(l leave, err error) error {
	if objects.CauseOf(err) == objects.Missing && s.o.Quorum.Image().Archive().Horizon != l.Of.Horizon {
		return errNotNow
	}
	return err
}

// sweepAttempt is one attempt to delete the objects that only expired restore points needed. The caller sets the
// fields `s`, `claim` and `seen`.
type clearing struct {
	s     *Service
	claim controller.Claim
	// seen is the oldest expired restore point that an earlier attempt found still listed. If a different point is
	// the oldest, the attempt is postponed, because the controller may be about to delete that point.
	seen *meta.PointID

	sweep   *archive.Sweep
	kept    *archive.Kept
	uses    int
	givenAt time.Time
}

// renew is called before each partition, and gets a new deletion permit if the current one is too old or used up.
// Any error is an abortError.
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

// readRetained loads the restore points whose objects must be kept. It reuses the points already loaded where that
// is safe, because reading a large point is slow and the oldest retained point changes with every interval.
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

// end adds the objects deleted under the current permit to the service's counter, and drops the permit.
func (c *clearing) end() {
	if c.sweep != nil {
		c.s.deleted.Add(c.sweep.Deleted)
		c.sweep = nil
	}
}
