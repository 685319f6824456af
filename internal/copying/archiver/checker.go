package archiver

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/storage/objects"
)

// checkers are the active controller's work of having the objects of all points read: each new one once, and all again and again.
// They are two, so that a new point never waits for an old object that hangs.
type checkers struct {
	ofNew, ofOld *checker
	// isReadingBack has the scrub wait, so that new points get the whole budget.
	isReadingBack atomic.Bool
	// readBackEnded ends that wait. At its next look the scrub would meet the next point, where those are frequent.
	readBackEnded chan struct{}
	// healedLists go from the checker of old objects to the other one, see checking.takeHealed.
	healedLists chan meta.FlawKey
}

func newCheckers(s *Service) *checkers {
	type work = func(*checking, context.Context) (bool, error)
	return &checkers{healedLists: make(chan meta.FlawKey, flawsAtOnce), readBackEnded: make(chan struct{}, 1),
		ofNew: &checker{s: s, works: []work{(*checking).trace, (*checking).takeHealed, (*checking).readNew}},
		ofOld: &checker{s: s, works: []work{(*checking).recheck, (*checking).callRoll, (*checking).readOld}}}
}

// checker does a little of each of its works in turn. Each reports whether it has done anything.
type checker struct {
	s     *Service
	works []func(*checking, context.Context) (bool, error)
	// checking is of its goroutine; nil while it is not the controller of an owner.
	checking *checking

	mu      sync.Mutex
	trouble *objects.Error
	since   time.Time // of the trouble
}

// checking is what a checker remembers for one claim. Each uses the fields of its works.
type checking struct {
	s     *Service
	claim controller.Claim
	a     archive.Archive
	// adopted are the points from before the claim, the oldest first. Of scrubbed, the store has a note that they were read.
	adopted, scrubbed []meta.PointID

	readBack, scrub walker
	looked          looked  // zero: no point was looked at
	unanswered      []int64 // points that were tried before they counted as stored
	rounds          int
	yielding        yielding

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
			isBusy, err = c.turn(ctx)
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
	if err := c.listAdopted(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

// listAdopted is repeated for each scrub: the store may have hidden a point.
func (c *checking) listAdopted(ctx context.Context) error {
	if c.claim.Generation == 1 || c.image().Archive().Horizon > 0 {
		return nil
	}
	roll, err := c.s.rollOf(ctx, c.a, c.claim)
	if err != nil {
		return err
	}
	listed := slices.DeleteFunc(roll.Points, func(id meta.PointID) bool { return id.Generation >= c.claim.Generation })
	c.adopted = append(c.adopted, listed...)
	slices.SortFunc(c.adopted, meta.PointID.Compare)
	c.adopted, c.scrubbed = slices.Compact(c.adopted), roll.Scrubbed
	return nil
}

func (c *checking) image() *meta.Image { return c.s.o.Quorum.Image() }

// turn does each work, whatever becomes of the others.
func (c *checker) turn(ctx context.Context) (isBusy bool, failed error) {
	for _, work := range c.works {
		hasWorked, err := work(c.checking, ctx)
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
	if w.ReadTrouble == nil && c.trouble != nil {
		w.ReadTrouble, w.ReadTroubled = c.trouble, c.s.now().Sub(c.since)
	}
}
