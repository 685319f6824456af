package archiver

import (
	"cmp"
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/storage/objects"
)

// checker is the active controller's work of having the objects of all points read: each new one once, and all again and again.
// It works in short turns, so that new damage and new points never wait for a scrub.
type checker struct {
	s *Service
	// checking is of its goroutine; nil while it is not the controller of an owner.
	checking *checking

	mu      sync.Mutex
	trouble *objects.Error
	since   time.Time // of the trouble
}

// checking is what a controller remembers for one claim.
type checking struct {
	s     *Service
	claim controller.Claim
	a     archive.Archive
	// adopted are the points from before the claim, the oldest first.
	adopted []meta.PointID

	readBack, scrub walker
	looked          looked // zero: no point was looked at
	rounds          int

	// rechecked is the flaw that was tried last, and recheckAt when the next are.
	rechecked meta.FlawKey
	recheckAt time.Time
	// called is the number that the roll call goes on with, and calledAt when the last one ended.
	called   int64
	calledAt time.Time
}

func (c *checker) look(ctx context.Context) {
	for isBusy := true; isBusy && ctx.Err() == nil; {
		image := c.s.o.Quorum.Image()
		if !archive.ReadsBack(image, ownID(image)) || !c.s.isController() {
			c.checking = nil
			c.show(ctx, nil)
			return
		}
		var err error
		if c.checking == nil || !isOf(image, c.checking.claim) {
			c.checking, err = c.s.beginChecking(ctx, image)
		}
		if err == nil {
			isBusy, err = c.checking.turn(ctx)
		}
		if pause := c.show(ctx, err); err != nil {
			c.s.wait(ctx, pause, nil)
			return
		}
	}
}

func (s *Service) beginChecking(ctx context.Context, image *meta.Image) (*checking, error) {
	of := image.Archive()
	a, err := s.reader.archive(of.ID)
	if err != nil {
		return nil, err
	}
	c := &checking{s: s, claim: controller.ClaimOf(of), a: a, readBack: walker{Walk: image.Walk(meta.ReadBack)},
		scrub: walker{Walk: image.Walk(meta.Scrub)}}
	if of.Generation == 1 || of.Horizon > 0 {
		return c, nil
	}
	roll, err := s.rollOf(ctx, a, c.claim)
	if err != nil {
		return nil, err
	}
	for _, id := range roll.Points {
		if id.Generation < of.Generation {
			c.adopted = append(c.adopted, id)
		}
	}
	return c, nil
}

func (c *checking) image() *meta.Image { return c.s.o.Quorum.Image() }

// turn does a little of each kind of work, whatever becomes of the others.
func (c *checking) turn(ctx context.Context) (isBusy bool, failed error) {
	for _, work := range []func(context.Context) (bool, error){c.trace, c.recheck, c.callRoll, c.read} {
		hasWorked, err := work(ctx)
		isBusy, failed = isBusy || hasWorked, cmp.Or(failed, err)
	}
	return isBusy, failed
}

// show returns the pause before the next try, which grows with the trouble.
func (c *checker) show(ctx context.Context, err error) time.Duration {
	why := objects.ErrorOf(err)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.trouble == nil {
		c.since = c.s.now()
	}
	if why != nil && ctx.Err() == nil && (c.trouble == nil || c.trouble.Cause != why.Cause) {
		c.s.o.Log.Warn("backups are not read back, and it is tried again", "cause", why.Cause, "error", why.Text)
	}
	c.trouble = why
	return min(c.s.now().Sub(c.since)/4, retryLast)
}

func (c *checker) fillStatus(w *archivecall.Watch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w.ReadTrouble = c.trouble; c.trouble != nil {
		w.ReadTroubled = c.s.now().Sub(c.since)
	}
}
