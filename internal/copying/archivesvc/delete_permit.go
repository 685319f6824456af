package archivesvc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/storage/objects"
)

const (
	// permitLifetime is how long new deletions may start on the basis of one listing of the restore points.
	permitLifetime = time.Minute
	// lingeringMax is the maximum number of expired but undeleted restore points that a sweep reads in order to
	// keep their objects. If there are more, the sweep waits.
	lingeringMax = 8
)

// deletePermit is the permission to delete from the archive, with the store listing and the metadata that justified
// it. The metadata image is newer than the listing.
type deletePermit struct {
	*archivestore.Sweep
	inventory archive.Inventory
	image     *meta.Image
}

// isFull reports whether the store is out of space, even if only large chunks fail to fit.
func (s *Service) isFull() bool { return s.monitor.isFull() || s.uploader.sawStoreFull() }

// mayDelete reports whether a deletion is worth attempting: the store either works, or fails only because it is
// full.
func (s *Service) mayDelete(claim controller.Claim) bool {
	_, works := s.monitor.archive(claim.Archive)
	return works || s.monitor.isFull()
}

// isExpiryBlocked reports whether the metadata or the settings currently forbid all deletion from the archive. The
// backup status shows the reason.
func (s *Service) isExpiryBlocked(image *meta.Image) bool {
	return controller.ExpiryBlocker(image, s.o.Broker.Settings()) != ""
}

// keepsObjects reports whether deleting objects is currently forbidden. Besides the cases of isExpiryBlocked,
// objects stay while a retained restore point is unreadable, although points may still expire then. Objects also
// stay while a restore reads an expired point that has not been deleted yet.
func (s *Service) keepsObjects(image *meta.Image) bool {
	a := image.Archive()
	needsExpired := func(r *meta.Restore) bool { return r.IsRunning() && r.Archive == a.ID && a.HasExpired(r.Point) }
	return s.isExpiryBlocked(image) || image.UnreadablePoint() != 0 || slices.ContainsFunc(image.Restores(), needsExpired)
}

// permitDeletion runs the checks that precede every deletion. It lists the restore points, has the settings
// confirmed, and checks that this cluster's ownership claim is in the store.
func (s *Service) permitDeletion(ctx context.Context, claim controller.Claim) (deletePermit, error) {
	a, err := s.o.Stores.Archive("", claim.Archive)
	if err != nil {
		return deletePermit{}, err
	}
	now, noTime := s.o.Broker.Confirmer().Now()
	roll, err := s.inventoryOf(ctx, a, claim)
	if err != nil {
		return deletePermit{}, err
	}
	confirmed, unconfirmed := s.o.Broker.Confirmer().Confirm(ctx, now)
	image, behind := s.current(ctx)
	if errors.Join(noTime, unconfirmed, behind) != nil || !ownsClaim(image, claim) || s.isExpiryBlocked(image) {
		return deletePermit{}, errNotNow
	}
	if roll.Ownership(image) != meta.Owner && !s.o.Faults.Plants(s.o.Faults.AnyOwner) {
		return deletePermit{}, errNotNow
	}
	if err := a.CheckClaim(ctx, roll, image.Archive()); err != nil && !s.o.Faults.Plants(s.o.Faults.AnyListing) {
		return deletePermit{}, err
	}
	mayGoOn := func() error {
		if image := s.o.Quorum.Image(); !ownsClaim(image, claim) || s.keepsObjects(image) {
			return errNotNow
		}
		return nil
	}
	return deletePermit{&archivestore.Sweep{Archive: a, Of: image.Archive(), Confirmed: confirmed, MayContinue: mayGoOn}, roll, image}, nil
}

// permitObjects is permitDeletion with further checks for deleting objects from the store. In particular, nothing
// is deleted while the oldest retained restore point is missing.
func (s *Service) permitObjects(ctx context.Context, claim controller.Claim) (deletePermit, error) {
	l, err := s.permitDeletion(ctx, claim)
	if err == nil && l.Of.Horizon != 0 {
		err = cmp.Or(checkHeldListed(l.inventory), s.postponeIfExpired(l, l.CheckOldest(ctx, l.inventory, l.oldest())))
	}
	return l, err
}

// oldest returns the id of the oldest retained restore point. The archive's horizon must not be 0.
func (l deletePermit) oldest() meta.PointID { return l.image.Point(l.Of.Horizon).ID }

// postponeIfExpired turns a missing-object error into errNotNow if more restore points have expired since the
// permit `l` was granted. The missing point may then have been deleted on purpose.
func (s *Service) postponeIfExpired(l deletePermit, err error) error {
	if objects.CauseOf(err) == objects.Missing && s.o.Quorum.Image().Archive().Horizon != l.Of.Horizon {
		return errNotNow
	}
	return err
}

// sweepAttempt is one attempt to delete the objects that only expired restore points needed. The caller sets the
// fields `s`, `claim` and `seen`.
type sweepAttempt struct {
	s     *Service
	claim controller.Claim
	// seen is the oldest expired restore point that an earlier attempt found still listed. If a different point is
	// the oldest, the attempt is postponed, because the controller may be about to delete that point.
	seen *meta.PointID

	sweep    *archivestore.Sweep
	retained *archivestore.Retained
	uses     int
	permitAt time.Time
}

// renew is called before each partition, and gets a new deletion permit if the current one is too old or used up.
// Any error is an abortError.
func (c *sweepAttempt) renew(ctx context.Context) error {
	if c.uses++; c.sweep != nil && c.uses < sweepAtOnce && c.s.now().Sub(c.permitAt) < permitLifetime {
		return nil
	}
	c.end()
	l, err := c.s.permitObjects(ctx, c.claim)
	if err == nil {
		err = c.readRetained(ctx, l)
	}
	if err != nil {
		return abortError{err}
	}
	c.sweep, c.uses, c.permitAt = l.Sweep, 0, c.s.now()
	return nil
}

// readRetained loads the restore points whose objects must be kept. It reuses the points already loaded where that
// is safe, because reading a large point is slow and the oldest retained point changes with every interval.
func (c *sweepAttempt) readRetained(ctx context.Context, l deletePermit) (err error) {
	lingering := l.inventory.Expired(l.Of)
	if c.s.o.Faults.Plants(c.s.o.Faults.ObjectsFirst) {
		lingering = nil
	}
	switch {
	case l.Of.Horizon == 0:
		return errNotNow
	case c.retained != nil && c.retained.Covers(lingering):
		return nil
	}
	if len(lingering) > 0 && *c.seen != lingering[0] {
		*c.seen = lingering[0]
		return errNotNow
	}
	if len(lingering) > lingeringMax {
		return refuse("%d expired points are still in the store, and keep their objects", len(lingering))
	}
	c.retained, err = l.ReadRetained(ctx, l.inventory, l.oldest(), lingering)
	return c.s.postponeIfExpired(l, err)
}

// end adds the objects deleted under the current permit to the service's counter, and drops the permit.
func (c *sweepAttempt) end() {
	if c.sweep != nil {
		c.s.deleted.Add(c.sweep.Deleted)
		c.sweep = nil
	}
}
