package archivesvc

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/storage/objects"
)

// checkers holds the two loops with which the active controller verifies backups. One has each new restore point
// read back once, and the other periodically scrubs (re-reads) all points. They are separate so that a new point
// never waits for an old object whose read hangs.
type checkers struct {
	readBack, scrub *checker
	// isReadingBack is true while a new restore point is being read back. The scrub of old points waits meanwhile,
	// so that new points get the whole read rate limit.
	isReadingBack atomic.Bool
	// readBackEnded wakes the scrub as soon as a read-back ends. If restore points are frequent, the next read-back
	// would already be running at the scrub's next poll.
	readBackEnded chan struct{}
	// healedLists passes damaged manifests, pages and restore points that are readable again from the scrub loop to
	// the read-back loop. See checkerState.takeHealed.
	healedLists chan meta.DamageKey
}

func newCheckers(s *Service) *checkers {
	type work = func(*checkerState, context.Context) (bool, error)
	return &checkers{healedLists: make(chan meta.DamageKey, damageBatch), readBackEnded: make(chan struct{}, 1),
		readBack: &checker{s: s, tasks: []work{(*checkerState).trace, (*checkerState).takeHealed, (*checkerState).stepReadBack}},
		scrub:    &checker{s: s, tasks: []work{(*checkerState).recheck, (*checkerState).auditPoints, (*checkerState).stepScrub}}}
}

// checker is a loop that runs a short step of each of its tasks in turn. Each task reports whether it did any work.
type checker struct {
	s     *Service
	tasks []func(*checkerState, context.Context) (bool, error)
	// state belongs to the checker's goroutine. It is nil unless this process is the active controller of a cluster
	// that owns its archive.
	state *checkerState

	mu        sync.Mutex
	lastError *objects.Error
	since     time.Time // since is when the current run of errors began.
}

// checkerState is a checker's in-memory state for one ownership claim of the archive. Each of the two checkers uses
// only the fields that its tasks need.
type checkerState struct {
	s     *Service
	claim controller.Claim
	a     archivestore.Archive
	// adopted lists the restore points of earlier owners, oldest first. scrubbed lists the points that are marked
	// in the store as read back by a later owner.
	adopted, scrubbed []meta.PointID

	readBack, scrub walker
	scanned         scannedRange // scanned is zero until the first search for unread restore points.
	// unconfirmed has the numbers of restore points whose read-back was tried before the metadata showed them as
	// stored.
	unconfirmed []int64
	rounds      int
	selectedAt  time.Time // selectedAt is when the read-back chose its current restore point.
	busySince   time.Time // busySince is when the read-back last stopped being idle. It is zero while idle, and for the scrub.
	yield       restoreYield

	// rechecked is the damaged object that was retried last, and recheckAt is when the next retries are due.
	rechecked meta.DamageKey
	recheckAt time.Time
	// auditNext is the number of the restore point at which the audit of points continues. auditedAt is when the
	// last audit ended.
	auditNext int64
	auditedAt time.Time
}

func (c *checker) poll(ctx context.Context) {
	for isBusy := true; isBusy && ctx.Err() == nil; {
		image := c.s.o.Quorum.Image()
		if !archivestore.ReadsBack(image, ownID(image)) || !c.s.isController() {
			c.state = nil
			c.recordResult(ctx, nil)
			return
		}
		var err error
		if c.state == nil || !ownsClaim(image, c.state.claim) {
			c.state, err = c.s.newCheckerState(ctx, image)
		}
		if err == nil {
			isBusy, err = c.runTasks(ctx)
		}
		if pause := c.recordResult(ctx, err); err != nil {
			c.s.wait(ctx, pause, nil)
			return
		}
	}
}

func (s *Service) newCheckerState(ctx context.Context, image *meta.Image) (*checkerState, error) {
	of := image.Archive()
	a, err := s.reader.archive(of.ID, 1)
	if err != nil {
		return nil, err
	}
	c := &checkerState{s: s, claim: controller.ClaimOf(of), a: a, readBack: walker{Walk: image.Walk(meta.ReadBack)},
		scrub: walker{Walk: image.Walk(meta.Scrub)}}
	if err := c.listAdopted(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

// listAdopted adds the restore points of earlier owners that the store lists to `c.adopted`. It is repeated for
// each scrub, because an earlier listing may have omitted a point.
func (c *checkerState) listAdopted(ctx context.Context) error {
	if c.claim.Generation == 1 || c.image().Archive().Horizon > 0 {
		return nil
	}
	roll, err := c.s.inventoryOf(ctx, c.a, c.claim)
	if err != nil {
		return err
	}
	listed := slices.DeleteFunc(roll.Points, func(id meta.PointID) bool { return id.Generation >= c.claim.Generation })
	c.adopted = append(c.adopted, listed...)
	slices.SortFunc(c.adopted, meta.PointID.Compare)
	c.adopted, c.scrubbed = slices.Compact(c.adopted), roll.Scrubbed
	return nil
}

func (c *checkerState) image() *meta.Image { return c.s.o.Quorum.Image() }

// runTasks runs one step of every task, even if some fail. It reports whether any task did work, and returns the
// first error.
func (c *checker) runTasks(ctx context.Context) (isBusy bool, failed error) {
	for _, work := range c.tasks {
		hasWorked, err := work(c.state, ctx)
		isBusy, failed = isBusy || hasWorked, cmp.Or(failed, err)
	}
	return isBusy, failed
}

// recordResult saves `err` for the status, and logs it if the cause is new. It returns the backoff before the next
// attempt, which grows the longer the errors last.
func (c *checker) recordResult(ctx context.Context, err error) time.Duration {
	why := objects.ErrorOf(err)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lastError == nil {
		c.since = c.s.now()
	}
	if why != nil && ctx.Err() == nil && (c.lastError == nil || c.lastError.Cause != why.Cause) {
		c.s.o.Log.Warn("backups are not read back, and it is tried again", "cause", why.Cause, "error", why.Text)
	}
	c.lastError = why
	return min(c.s.now().Sub(c.since)/4, storeBackoffMax)
}

func (c *checker) fillStatus(w *archivecall.ControllerStatus) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w.ReadError == nil && c.lastError != nil {
		w.ReadError, w.ReadFailingFor = c.lastError, c.s.now().Sub(c.since)
	}
}
