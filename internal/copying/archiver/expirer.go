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

// expirer is the active controller's work of ending old points in the metadata, and then deleting them. Points end also while the
// store refuses to delete them: the metadata has room for only so many. It writes nothing to the store, which may be full.
type expirer struct {
	s                *Service
	ending, deleting *chore

	// These are of its goroutine.
	claim     controller.Claim
	lookedAt  time.Time
	clearedTo int64 // the horizon below which no point is in the store
	clearedAt time.Time
}

func newExpirer(s *Service) *expirer {
	return &expirer{s: s, ending: &chore{s: s, of: archivecall.ExpiredPoints}, deleting: &chore{s: s, of: archivecall.ExpiredPoints}}
}

func (e *expirer) look(ctx context.Context) {
	image := e.s.o.Quorum.Image()
	if claim := e.s.controllerClaim(image); claim != e.claim || claim == (controller.Claim{}) || e.s.isHeld(image) {
		e.claim, e.clearedTo = claim, 0
		e.ending.forget()
		e.deleting.forget()
		return
	}
	rest := max(e.s.retryAfter(), time.Duration(image.PointCount())*time.Millisecond) // a look goes over all points
	if e.s.now().Sub(e.lookedAt) < rest || !e.s.mayDelete(e.claim) {
		return
	}
	e.lookedAt = e.s.now()
	switch {
	case controller.Horizon(image, e.s.o.Broker.Settings(), e.s.stamp()) == image.Archive().Horizon:
		e.ending.forget()
	case e.ending.isDue():
		e.try(ctx, e.ending, e.end)
	}
	if e.claim.Generation > 1 && e.s.now().Sub(e.clearedAt) >= e.s.sweepEvery() { // the store may show an adopted point at any time
		e.clearedTo = 0
	}
	image = e.s.o.Quorum.Image()
	if isOf(image, e.claim) && image.Archive().Horizon > e.clearedTo && !e.s.keepsObjects(image) && e.deleting.isDue() {
		e.try(ctx, e.deleting, e.delete)
	}
}

// try gives the archive up if that is why nothing may be deleted.
func (e *expirer) try(ctx context.Context, c *chore, do func(context.Context) error) {
	err := do(ctx)
	if errors.Is(err, errNotNow) {
		if failed := e.s.judge(ctx, e.claim); failed != nil && !errors.Is(failed, errNotOwner) {
			err = failed
		}
	}
	c.noteTry(ctx, err)
}

// end moves the horizon, and only to a point that it has just read.
func (e *expirer) end(ctx context.Context) error {
	l, err := e.s.leave(ctx, e.claim)
	if err != nil {
		return err
	}
	now, _ := l.Confirmed.Time() // it was confirmed
	horizon := controller.Horizon(l.image, e.s.o.Broker.Settings(), now)
	if horizon <= l.Of.Horizon {
		return nil
	}
	if _, err := l.ListedPoint(ctx, l.roll, l.image.Point(horizon).ID); err != nil {
		return err
	}
	if l.Of.Horizon == 0 { // only the first move ends adopted points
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
	if held != nil { // an incomplete point needs those before it. Sweeps spare the objects of all that stay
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
