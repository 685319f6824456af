package archiver

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
)

// expirer runs on the active controller. It first expires old restore points in the metadata, and then deletes them
// from the store. Points expire even while the store refuses deletions, because the metadata holds only a limited
// number. Expiry does not depend on writing to the store, which may be full.
type expirer struct {
	s                *Service
	ending, deleting *deletionRetry

	// The following fields are used only by the expirer's goroutine.
	claim     controller.Claim
	polledAt  time.Time
	clearedTo int64 // clearedTo is the restore point number below which all points have been deleted from the store.
	clearedAt time.Time
}

func newExpirer(s *Service) *expirer {
	return &expirer{s: s, ending: &deletionRetry{s: s, of: archivecall.ExpiredPoints}, deleting: &deletionRetry{s: s, of: archivecall.ExpiredPoints}}
}

func (e *expirer) poll(ctx context.Context) {
	image := e.s.o.Quorum.Image()
	if claim := e.s.controllerClaim(image); claim != e.claim || claim == (controller.Claim{}) || e.s.isHeld(image) {
		e.claim, e.clearedTo = claim, 0
		e.ending.forget()
		e.deleting.forget()
		return
	}
	// Poll less often with many restore points, because each poll visits them all.
	rest := max(e.s.retryAfter(), time.Duration(image.PointCount())*time.Millisecond)
	if e.s.now().Sub(e.polledAt) < rest || !e.s.mayDelete(e.claim) {
		return
	}
	e.polledAt = e.s.now()
	switch {
	case controller.Horizon(image, e.s.o.Broker.Settings(), e.s.stamp()) == image.Archive().Horizon:
		e.ending.forget()
	case e.ending.isDue():
		e.try(ctx, e.ending, e.end)
	}
	// The store may reveal a restore point of an earlier owner at any time, so repeat the deletion periodically.
	if e.claim.Generation > 1 && e.s.now().Sub(e.clearedAt) >= e.s.sweepEvery() {
		e.clearedTo = 0
	}
	image = e.s.o.Quorum.Image()
	if isOf(image, e.claim) && image.Archive().Horizon > e.clearedTo && !e.s.keepsObjects(image) && e.deleting.isDue() {
		e.try(ctx, e.deleting, e.delete)
	}
}

// try runs `do` and records the result in `c`. If the deletion was postponed, try checks whether another cluster
// writes to the archive, and if so gives up ownership.
func (e *expirer) try(ctx context.Context, c *deletionRetry, do func(context.Context) error) {
	err := do(ctx)
	if errors.Is(err, errNotNow) {
		if failed := e.s.checkOwner(ctx, e.claim); failed != nil && !errors.Is(failed, errNotOwner) {
			err = failed
		}
	}
	c.noteTry(ctx, err)
}

// expire advances the horizon, the number of the oldest retained restore point. It first reads the point that will
// become the oldest, to be sure that the point is readable.
func (e *expirer) end(ctx context.Context) error {
	l, err := e.s.leave(ctx, e.claim)
	if err != nil {
		return err
	}
	now, _ := l.Confirmed.Time() // Cannot fail: the permit has a confirmed time.
	horizon := controller.Horizon(l.image, e.s.o.Broker.Settings(), now)
	if horizon <= l.Of.Horizon {
		return nil
	}
	if _, err := l.ListedPoint(ctx, l.roll, l.image.Point(horizon).ID); err != nil {
		return err
	}
	if l.Of.Horizon == 0 { // The first expiry also expires all restore points of earlier owners.
		if err := e.s.checkAdopted(ctx, l); err != nil {
			return err
		}
	}
	return e.s.submit(ctx, controller.ExpirePoints{Claim: e.claim, Horizon: horizon, At: now})
}

func (e *expirer) delete(ctx context.Context) error {
	l, err := e.s.leaveForObjects(ctx, e.claim)
	if err != nil {
		return err
	}
	expired := len(l.roll.Expired(l.Of))
	e.deleting.noteLeft(expired)
	held := e.s.checkAdopted(ctx, l)
	// Keep all restore points of earlier owners, because an incomplete point depends on the points before it.
	// Sweeps keep the objects of every point that remains.
	if held != nil {
		l.roll.Points = slices.DeleteFunc(l.roll.Points, func(id meta.PointID) bool { return id.Generation < l.Of.Generation })
	}
	err = cmp.Or(l.Points(ctx, l.roll), held)
	e.s.deleted.Add(l.Deleted)
	e.deleting.noteLeft(expired - int(l.Deleted))
	if err == nil {
		e.clearedTo, e.clearedAt = l.Of.Horizon, e.s.now()
	}
	return err
}
