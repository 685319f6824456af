package archiver

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// keeper is the active controller's work for the archive.
type keeper struct {
	s    *Service
	kick chan struct{}

	// These are of its goroutine.
	claim    controller.Claim // zero while it is not the controller of an owner
	failedAt time.Time        // its last point
	expiry   expiry
	found    readBack

	mu     sync.Mutex
	watch  archivecall.Watch
	began  time.Time       // the point under way; zero: there is none
	wanted kafka.Timestamp // somebody waits for a point that begins later
	// troubles are those of the last point, and of the last expiry.
	pointTrouble, expiryTrouble *objects.Error
}

// expiry is when the controller has last deleted.
type expiry struct {
	horizon           int64 // below which no point is in the store
	triedAt, topicsAt time.Time
}

func newKeeper(s *Service) *keeper { return &keeper{s: s, kick: make(chan struct{}, 1)} }

func (k *keeper) note(change func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	change()
}

func (k *keeper) watched() archivecall.Watch {
	k.mu.Lock()
	defer k.mu.Unlock()
	w := k.watch
	w.Trouble = cmp.Or(k.pointTrouble, k.expiryTrouble)
	if !k.began.IsZero() {
		w.Making = max(k.s.now().Sub(k.began), 1)
	}
	return w
}

// ask wants a point that begins after a time, and returns it if there is one.
func (k *keeper) ask(after kafka.Timestamp) *catalog.Head {
	k.mu.Lock()
	defer k.mu.Unlock()
	if newest := k.watch.Newest; newest != nil && newest.Began > after {
		return newest
	}
	k.wanted = max(k.wanted, after)
	clock.Signal(k.kick)
	return nil
}

func (k *keeper) look(ctx context.Context) {
	image := k.s.o.Quorum.Image()
	var claim controller.Claim
	if image.Archive().IsOwned() && k.s.isController() {
		claim = controller.ClaimOf(image.Archive())
	}
	if claim != k.claim {
		k.claim, k.failedAt, k.expiry, k.found = claim, time.Time{}, expiry{}, nil
		k.note(func() { k.watch, k.pointTrouble, k.expiryTrouble = archivecall.Watch{}, nil, nil })
	}
	if claim == (controller.Claim{}) {
		return
	}
	if k.expiryIsDue(image) {
		err := k.expire(ctx)
		if errors.Is(err, errNotNow) {
			err = k.judge(ctx)
		}
		k.note(func() { k.expiryTrouble = objects.ErrorOf(err) })
	}
	if image = k.s.o.Quorum.Image(); isOf(image, claim) && k.s.now().Sub(k.failedAt) >= k.retryAfter() {
		k.goOn(ctx, image)
	}
}

func (k *keeper) retryAfter() time.Duration {
	return min(k.s.o.Broker.Settings().Archive.Interval, 5*time.Second)
}

// newestStored is nil before the first point.
func newestStored(image *meta.Image) *meta.Point {
	for p := image.PointBefore(math.MaxInt64); p != nil; p = image.PointBefore(p.ID.Number) {
		if p.Stored != 0 {
			return p
		}
	}
	return nil
}

// goOn makes a point if one is due, and otherwise sees that it knows the newest.
func (k *keeper) goOn(ctx context.Context, image *meta.Image) {
	newest, now := newestStored(image), k.s.stamp()
	k.mu.Lock()
	wanted, known := k.wanted, k.watch.Newest
	k.mu.Unlock()
	var point *catalog.Point
	a, err := k.s.o.Stores.Archive("", k.claim.Archive)
	interval := kafka.Timestamp(k.s.o.Broker.Settings().Archive.Interval.Milliseconds())
	switch {
	case err != nil:
	// A point that began in the future was made by a wrong clock, which must not stop the backups.
	case newest == nil, now-newest.Began >= interval, newest.Began-now >= interval, newest.Began <= wanted && wanted < now:
		point, err = k.makePoint(ctx, a)
	case known == nil || known.Point != newest.ID.String():
		if point, err = a.Point(ctx, newest.ID); archive.IsDamage(err) {
			point, err = k.makePoint(ctx, a)
		}
	default:
		return
	}
	k.show(ctx, point, err)
}

func (k *keeper) show(ctx context.Context, point *catalog.Point, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	why := objects.ErrorOf(err)
	if why != nil && ctx.Err() == nil && (k.pointTrouble == nil || k.pointTrouble.Cause != why.Cause) {
		k.s.o.Log.Warn("no restore point was made, and it is tried again", "cause", why.Cause, "error", why.Text)
	}
	k.pointTrouble, k.began, k.watch.Waiting, k.watch.WaitsFor = why, time.Time{}, 0, nil
	if why != nil {
		k.failedAt = k.s.now()
		return
	}
	k.watch.Newest, k.watch.Incomplete = new(point.Head), nil
	for i := range point.Body.Topics {
		notes := archive.Incomplete(&point.Body.Topics[i])
		k.watch.Incomplete = append(k.watch.Incomplete, notes[:min(len(notes), archivecall.NotesMax-len(k.watch.Incomplete))]...)
	}
}

var errNotOwner = refuse("this cluster no longer owns the archive")

// judge is roll for who needs only to know that the cluster is the owner.
func (k *keeper) judge(ctx context.Context) error {
	_, _, err := k.roll(ctx)
	return err
}

// roll lists the points, and gives the archive up if another cluster writes there, too. The image is newer than the list.
func (k *keeper) roll(ctx context.Context) (catalog.Roll, *meta.Image, error) {
	a, err := k.s.o.Stores.Archive("", k.claim.Archive)
	if err != nil {
		return catalog.Roll{}, nil, err
	}
	roll, err := k.s.rollOf(ctx, a, k.claim)
	if err != nil {
		return roll, nil, err
	}
	image, err := k.s.current(ctx)
	switch {
	case err != nil:
		return roll, nil, err
	case !isOf(image, k.claim):
		return roll, nil, errNotOwner
	}
	why := roll.Ownership(image)
	if why == meta.Owner {
		return roll, image, nil
	}
	k.s.o.Log.Error("another cluster writes to the archive, so this one makes no backups until `holdfast archive claim`",
		"archive", a.ID, "cause", why.String())
	if why == meta.Conflicted && !roll.HasConflict() { // first, for the other one has to stop as well
		err = a.Note(ctx, catalog.KindConflict, k.claim.Generation, catalog.Random(k.s.o.Env.Rand.Uint64()), image.ClusterID())
	}
	if err == nil {
		err = k.s.submit(ctx, controller.GiveUpArchive{Claim: k.claim, Why: why})
	}
	return roll, nil, cmp.Or(err, errNotOwner)
}

func (k *keeper) expiryIsDue(image *meta.Image) bool {
	settings, since := k.s.o.Broker.Settings(), k.s.now().Sub
	if controller.WhyNothingExpires(image, settings) != "" || since(k.expiry.triedAt) < k.retryAfter() {
		return false
	}
	return controller.Horizon(image, settings, k.s.stamp()) > k.expiry.horizon || since(k.expiry.topicsAt) >= k.s.sweepEvery()
}

// expire writes nothing to the store, which may be full.
func (k *keeper) expire(ctx context.Context) error {
	k.expiry.triedAt = k.s.now()
	sweep, roll, image, err := k.s.permitted(ctx, k.claim)
	if err != nil || sweep == nil {
		return err
	}
	defer func() { k.s.deleted.Add(sweep.Deleted) }()
	now, _ := sweep.Confirmed.Time() // it was confirmed
	if horizon := controller.Horizon(image, k.s.o.Broker.Settings(), now); horizon > sweep.Of.Horizon {
		if err := k.s.submit(ctx, controller.ExpirePoints{Claim: k.claim, Horizon: horizon, At: now}); err != nil {
			return err
		}
		sweep.Of = new(*sweep.Of)
		sweep.Of.Horizon = horizon
	}
	if err := sweep.Points(ctx, roll); err != nil {
		return err
	}
	k.expiry.horizon = sweep.Of.Horizon
	if k.s.now().Sub(k.expiry.topicsAt) < k.s.sweepEvery() {
		return nil
	}
	if err := k.retire(ctx); err != nil {
		return err
	}
	k.expiry.topicsAt = k.s.now()
	return nil
}

// retire notes the topics that only the store has, and deletes those that no point has any more.
func (k *keeper) retire(ctx context.Context) error {
	a, err := k.s.o.Stores.Archive("", k.claim.Archive)
	if err != nil {
		return err
	}
	found, err := a.Topics(ctx)
	image := k.s.o.Quorum.Image()
	found = slices.DeleteFunc(found, func(id kafka.TopicID) bool { return image.TopicByID(id) != nil || image.IsRetired(id) })
	for some := range slices.Chunk(found, controller.ArchiveStep) {
		err = cmp.Or(err, k.s.submit(ctx, controller.RetireTopics{Claim: k.claim, Found: some}))
	}
	for r := range image.Retired() {
		hasExpired := r.Since <= image.Archive().Horizon || k.s.o.Faults.Plants(k.s.o.Faults.EmptiesEarly)
		if err == nil && hasExpired {
			err = k.empty(ctx, r.ID)
		}
	}
	return err
}

func (k *keeper) empty(ctx context.Context, id kafka.TopicID) error {
	sweep, roll, _, err := k.s.permitted(ctx, k.claim)
	if err != nil || sweep == nil || len(roll.Expired(sweep.Of)) > 0 {
		return err
	}
	err = sweep.Topic(ctx, id)
	k.s.deleted.Add(sweep.Deleted)
	if err != nil {
		return err
	}
	k.s.o.Log.Info("removed the backup of a purged topic", "topic_id", id, "objects", sweep.Deleted)
	return k.s.submit(ctx, controller.RetireTopics{Claim: k.claim, Emptied: []kafka.TopicID{id}})
}
