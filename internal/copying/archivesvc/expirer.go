package archivesvc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/protocol/kafka"
)

// expirer runs on the active controller. It first expires old restore points in the metadata, and then deletes them
// from the store. Points expire even while the store refuses deletions, because the metadata holds only a limited
// number. Expiry does not depend on writing to the store, which may be full.
type expirer struct {
	s                        *Service
	expireRetry, deleteRetry *deletionRetry

	// The following fields are used only by the expirer's goroutine.
	claim     controller.Claim
	polledAt  time.Time
	clearedTo int64 // clearedTo is the restore point number below which all points have been deleted from the store.
	clearedAt time.Time
	// graceUntil is the time before which nothing expires under this claim; see awaitsAnswer.
	graceUntil kafka.Timestamp
}

func newExpirer(s *Service) *expirer {
	return &expirer{s: s, expireRetry: &deletionRetry{s: s, kind: archivecall.ExpiredPoints},
		deleteRetry: &deletionRetry{s: s, kind: archivecall.ExpiredPoints}}
}

func (e *expirer) poll(ctx context.Context) {
	image := e.s.o.Quorum.Image()
	if claim := e.s.controllerClaim(image); claim != e.claim || claim == (controller.Claim{}) || e.s.isExpiryBlocked(image) {
		e.claim, e.clearedTo, e.graceUntil = claim, 0, 0
		e.expireRetry.reset()
		e.deleteRetry.reset()
		return
	}
	// Poll less often with many restore points, because each poll visits them all.
	rest := max(e.s.retryAfter(), time.Duration(image.PointCount())*time.Millisecond)
	if e.s.now().Sub(e.polledAt) < rest || !e.s.mayDelete(e.claim) {
		return
	}
	e.polledAt = e.s.now()
	switch {
	case controller.Horizon(image, e.s.o.Broker.Settings(), e.s.clusterTime()) == image.Archive().Horizon,
		e.s.clusterTime() < e.graceUntil:
		e.expireRetry.reset()
	case e.expireRetry.isDue():
		e.try(ctx, e.expireRetry, e.expire)
	}
	// The store may reveal a restore point of an earlier owner at any time, so repeat the deletion periodically.
	if e.claim.Generation > 1 && e.s.now().Sub(e.clearedAt) >= e.s.sweepEvery() {
		e.clearedTo = 0
	}
	image = e.s.o.Quorum.Image()
	if ownsClaim(image, e.claim) && image.Archive().Horizon > e.clearedTo && !e.s.keepsObjects(image) && e.deleteRetry.isDue() {
		e.try(ctx, e.deleteRetry, e.delete)
	}
}

// try calls `do`, which expires or deletes old restore points, and updates the retry backoff `c` with the result. If
// `do` returns errNotNow, the cause may be that another cluster writes to the same archive. try then calls checkOwner,
// which in that case makes this cluster give up ownership of the archive.
func (e *expirer) try(ctx context.Context, c *deletionRetry, do func(context.Context) error) {
	err := do(ctx)
	if errors.Is(err, errNotNow) {
		if failed := e.s.checkOwner(ctx, e.claim); failed != nil && !errors.Is(failed, errNotOwner) {
			err = failed
		}
	}
	c.recordAttempt(ctx, err)
}

// expire advances the horizon, the number of the oldest retained restore point. It first reads the point that will
// become the oldest, to be sure that the point is readable.
func (e *expirer) expire(ctx context.Context) error {
	l, err := e.s.permitDeletion(ctx, e.claim)
	if err != nil {
		return err
	}
	now, _ := l.Confirmed.Time() // Cannot fail: the permit has a confirmed time.
	horizon := controller.Horizon(l.image, e.s.o.Broker.Settings(), now)
	if horizon <= l.Of.Horizon {
		return nil
	}
	if _, err := l.ReadOldest(ctx, l.inventory, l.image.Point(horizon).ID); err != nil {
		return err
	}
	if l.Of.Horizon == 0 { // The first expiry also expires all restore points of earlier owners.
		if err := e.s.checkAdopted(ctx, l); err != nil {
			return err
		}
		if awaitsAnswer(ctx, l, now) {
			e.graceUntil = graceEnd(l.Of)
			return nil
		}
	}
	return e.s.submit(ctx, controller.ExpirePoints{Claim: e.claim, Horizon: horizon, At: now})
}

func (e *expirer) delete(ctx context.Context) error {
	l, err := e.s.permitObjects(ctx, e.claim)
	if err != nil {
		return err
	}
	expired := len(l.inventory.Expired(l.Of))
	e.deleteRetry.setRemaining(expired)
	held := e.s.checkAdopted(ctx, l)
	// Keep all restore points of earlier owners, because an incomplete point depends on the points before it.
	// Sweeps keep the objects of every point that remains.
	if held != nil {
		l.inventory.Points = slices.DeleteFunc(l.inventory.Points, func(id meta.PointID) bool { return id.Generation < l.Of.Generation })
	}
	err = cmp.Or(l.Points(ctx, l.inventory), held)
	e.s.deleted.Add(l.Deleted)
	e.deleteRetry.setRemaining(expired - int(l.Deleted))
	if err == nil {
		e.clearedTo, e.clearedAt = l.Of.Horizon, e.s.now()
	}
	return err
}
