package archivesvc

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// checkpointEvery is how often the progress of a read-back or scrub is saved in the metadata. It limits the work
// that is repeated after a controller failover.
const checkpointEvery = 10 * time.Second

// walker is the in-memory progress of a read-back or scrub over the restore points. It may be ahead of the progress
// saved in the metadata.
type walker struct {
	meta.Walk
	plan         *pointReadPlan // plan is nil until the reads of the current restore point are planned.
	checkpointAt time.Time
	// latest caches the restore point that was planned last, which is usually the baseline for the next point. It
	// is dropped when the walker becomes idle.
	latest   *archive.Point
	latestID meta.PointID
}

// moveTo resets the walker to the beginning of the restore point `id`, in the given stage.
func (w *walker) moveTo(stage meta.WalkStage, id meta.PointID) {
	w.Stage, w.Point, w.plan = stage, id, nil
	w.Next, w.Open, w.Bytes, w.Total = kafka.TopicIDPartition{}, nil, 0, 0
	if stage == meta.WalkIdle {
		w.latest, w.latestID = nil, meta.PointID{}
	}
}

// stepReadBack performs one step of reading back new restore points, and reports whether it did any work.
func (c *checkerState) stepReadBack(ctx context.Context) (bool, error) {
	c.selectReadBack(c.image())
	if mayRead, err := c.mayReadBack(ctx); !mayRead {
		c.busySince = time.Time{}
		if c.s.checkers.isReadingBack.Swap(false) {
			clock.Signal(c.s.checkers.readBackEnded)
		}
		return false, err
	}
	c.s.checkers.isReadingBack.Store(true)
	if c.busySince.IsZero() {
		c.busySince = c.s.now()
	}
	return c.advance(ctx, &c.readBack)
}

// stepScrub performs one step of the scrub (the periodic re-read of all restore points), unless a new point is
// being read back.
func (c *checkerState) stepScrub(ctx context.Context) (bool, error) {
	if c.s.checkers.isReadingBack.Load() {
		return false, nil
	}
	image := c.image()
	was := c.scrub
	if c.selectScrub(image); was.Stage == meta.WalkIdle && c.scrub.Stage != meta.WalkIdle {
		if err := c.listAdopted(ctx); err != nil {
			c.scrub = was
			return false, err
		}
	}
	if c.scrub.Stage != meta.WalkIdle {
		return c.advance(ctx, &c.scrub)
	}
	if noted := image.Walk(meta.Scrub); noted.Proven < c.scrub.Proven {
		return false, c.checkpoint(ctx, &c.scrub, meta.PointID{})
	}
	return false, nil
}

func isReadable(image *meta.Image, id meta.PointID) bool {
	return image.Archive().Keeps(id) && image.DamagedObject(pointKey(id)) == nil
}

// wasRead reports whether the restore point `p` was read back and is still readable. If so, objects that another
// point shares with `p` need not be read again.
func wasRead(image *meta.Image, p *meta.Point) bool { return p.Read != 0 && isReadable(image, p.ID) }

// selectReadBack chooses the restore point to read back: the current point if it is unfinished, and otherwise the
// next unread point.
func (c *checkerState) selectReadBack(image *meta.Image) {
	w := &c.readBack
	if w.Stage != meta.WalkIdle && needsReadBack(image, image.Point(w.Point.Number)) {
		return
	}
	w.moveTo(meta.WalkIdle, meta.PointID{})
	if p := c.nextUnread(image); p != nil {
		w.moveTo(meta.ReadsChanges, p.ID)
		w.Began, c.selectedAt = cmp.Or(w.Began, c.s.clusterTime()), c.s.now()
		if p.Stored == 0 && !slices.Contains(c.unconfirmed, p.ID.Number) {
			c.unconfirmed = append(c.unconfirmed, p.ID.Number)
		}
	}
}

func needsReadBack(image *meta.Image, p *meta.Point) bool {
	return p != nil && p.Read == 0 && isReadable(image, p.ID)
}

// nextUnread returns the next restore point to read back, or nil. It takes new points in order, and then goes back
// to older points, so that after an upgrade the newest point does not wait for the whole history. A point whose
// write was never confirmed is tried too, once a later point is stored.
func (c *checkerState) nextUnread(image *meta.Image) *meta.Point {
	newest := newestStored(image)
	if newest == nil {
		return nil
	}
	if c.scanned == (scannedRange{}) {
		c.scanned = initialRange(image, newest)
	}
	c.unconfirmed = slices.DeleteFunc(c.unconfirmed, func(number int64) bool {
		p := image.Point(number)
		return p == nil || p.Stored != 0 && !needsReadBack(image, p)
	})
	for _, number := range c.unconfirmed {
		if p := image.Point(number); p.Stored != 0 {
			return p
		}
	}
	for ; c.scanned.until <= newest.ID.Number; c.scanned.until++ {
		if p := image.Point(c.scanned.until); needsReadBack(image, p) {
			return p
		}
	}
	for p := image.PointBefore(c.scanned.first); p != nil; p = image.PointBefore(p.ID.Number) {
		if needsReadBack(image, p) {
			return p
		}
		c.scanned.first = p.ID.Number
	}
	return nil
}

// scannedRange is the range [first, until) of restore point numbers that are known not to need a read-back.
type scannedRange struct{ first, until int64 }

// initialRange returns an empty range at the newest restore point that was read back, or at `newest` if none was.
func initialRange(image *meta.Image, newest *meta.Point) scannedRange {
	for p := newest; p != nil; p = image.PointBefore(p.ID.Number) {
		if p.Read != 0 {
			return scannedRange{p.ID.Number, p.ID.Number}
		}
	}
	return scannedRange{newest.ID.Number, newest.ID.Number}
}

// include extends the range to cover the adjacent restore point `number`. A zero range stays zero.
func (l *scannedRange) include(number int64) {
	if *l != (scannedRange{}) {
		l.first, l.until = min(l.first, number), max(l.until, number+1)
	}
}

// selectScrub starts a scrub when one is due, and chooses the restore point to read. A scrub goes from the newest
// point to the oldest: points that expire meanwhile need no reading, and points added meanwhile are covered by the
// read-back.
func (c *checkerState) selectScrub(image *meta.Image) {
	w, now := &c.scrub, c.s.clusterTime()
	interval := kafka.Timestamp(c.s.o.Broker.Settings().Archive.ScrubInterval.Milliseconds())
	firstRead := image.Walk(meta.ReadBack).Began
	since := now - max(w.Began, firstRead) // Very negative if the saved time came from a wrong clock.
	isDue := firstRead != 0 && max(since, -since) >= interval
	if w.Stage == meta.WalkIdle && !isDue || w.Stage != meta.WalkIdle && isReadable(image, w.Point) {
		return
	}
	if w.Stage == meta.ReadsChanges {
		c.advanceScrub(image)
		return
	}
	newest, exists := c.earlier(image, meta.PointID{Generation: c.claim.Generation, Number: image.Archive().NextPoint})
	switch {
	case !exists || newest.Generation != c.claim.Generation:
		w.moveTo(meta.WalkIdle, meta.PointID{})
	case w.Stage == meta.WalkIdle:
		w.Began = now
		w.moveTo(meta.ReadsAll, newest)
	case newest.Compare(w.Point) > 0: // Switch to the newer point, but keep the progress within the partitions.
		w.Point, w.plan = newest, nil
	default:
		w.moveTo(meta.ReadsAll, newest)
	}
}

// advanceScrub moves the scrub to the next older restore point, or ends the scrub if there is none.
func (c *checkerState) advanceScrub(image *meta.Image) {
	w := &c.scrub
	if next, exists := c.earlier(image, w.Point); exists {
		w.moveTo(meta.ReadsChanges, next)
		return
	}
	w.Proven, w.Ended = w.Began, c.s.clusterTime()
	w.moveTo(meta.WalkIdle, meta.PointID{})
}

// earlier returns the nearest restore point before `id` that a scrub covers: a point that was already read back, or
// a readable point of an earlier owner.
func (c *checkerState) earlier(image *meta.Image, id meta.PointID) (meta.PointID, bool) {
	for p := image.PointBefore(id.Number); p != nil && id.Generation == c.claim.Generation; p = image.PointBefore(p.ID.Number) {
		if wasRead(image, p) {
			return p.ID, true
		}
	}
	n, _ := slices.BinarySearchFunc(c.adopted, id, meta.PointID.Compare)
	for _, adopted := range slices.Backward(c.adopted[:n]) {
		if isReadable(image, adopted) {
			return adopted, true
		}
	}
	return meta.PointID{}, false
}

// later returns the nearest restore point after `id` that a scrub covers.
func (c *checkerState) later(image *meta.Image, id meta.PointID) (meta.PointID, bool) {
	n, _ := slices.BinarySearchFunc(c.adopted, id, meta.PointID.Compare)
	for _, adopted := range c.adopted[n:] {
		if adopted != id && isReadable(image, adopted) {
			return adopted, true
		}
	}
	for p := range image.PointsFrom(id.Number + 1) {
		if id.Generation != c.claim.Generation { // Damage is traced within one generation, so an adopted point is read in full.
			break
		}
		if wasRead(image, p) {
			return p.ID, true
		}
	}
	return meta.PointID{}, false
}

// baselineFor returns an already verified restore point whose objects the walker `w` can skip, if there is one.
func (c *checkerState) baselineFor(image *meta.Image, w *walker) (meta.PointID, bool) {
	if w.Stage == meta.ReadsAll {
		return meta.PointID{}, false
	}
	if id, exists := c.earlier(image, w.Point); w.Of == meta.ReadBack && exists && id.Generation == c.claim.Generation {
		return id, true
	}
	return c.later(image, w.Point)
}

// advance performs the next step of a read-back or scrub: planning a restore point, reading one round, or finishing
// the point. It returns false only while it yields to a running restore.
func (c *checkerState) advance(ctx context.Context, w *walker) (bool, error) {
	image := c.image()
	switch {
	case w.plan == nil:
		w.checkpointAt = c.s.now()
		return true, c.planPoint(ctx, w)
	case len(w.plan.open)+len(w.plan.waiting) == 0:
		return true, c.finishPoint(ctx, w)
	case w.yieldsToRestores(image) && !c.yield.mayRead(image, c.s.now(), c.s.o.Broker.Settings().Archive.Interval):
		return false, nil
	}
	if err := c.round(ctx, image, w); err != nil || c.s.now().Sub(w.checkpointAt) < checkpointEvery {
		return true, err
	}
	return true, c.checkpoint(ctx, w, meta.PointID{})
}

func (c *checkerState) finishPoint(ctx context.Context, w *walker) error {
	through := *w
	if w.Of == meta.Scrub {
		c.markScrubbed(ctx, w.Point)
		c.advanceScrub(c.image())
	} else {
		w.moveTo(meta.WalkIdle, meta.PointID{})
	}
	if err := c.checkpoint(ctx, w, through.Point); err != nil {
		*w = through
		return err
	}
	return c.raiseEvictable(ctx, through.Point, through.plan.raises)
}

// markScrubbed records in the store that the scrub has read a restore point of an earlier owner. If the write
// fails, the point merely stays listed as unread, so a full store does not stop the scrub.
func (c *checkerState) markScrubbed(ctx context.Context, id meta.PointID) {
	if _, isNoted := slices.BinarySearchFunc(c.scrubbed, id, meta.PointID.Compare); isNoted || id.Generation == c.claim.Generation {
		return
	}
	ctx, cancel := c.s.withTimeout(ctx, readBackSlice)
	defer cancel()
	if err := c.a.MarkScrubbed(ctx, id); err != nil {
		c.s.o.Log.Warn("an adopted point is listed as unread until the next scrub", "point", id.String(), "error", err)
	}
}

func (c *checkerState) checkpoint(ctx context.Context, w *walker, read meta.PointID) error {
	w.checkpointAt = c.s.now()
	return c.s.submit(ctx, controller.NoteWalk{Claim: c.claim, Walk: w.Walk, Read: read, At: c.s.clusterTime()})
}

// planPoint plans the reads of the walker's current restore point. If that point or its baseline is damaged, no
// plan is made, and the next step skips the damaged point.
func (c *checkerState) planPoint(ctx context.Context, w *walker) error {
	point, err := c.point(ctx, w.Point)
	if point == nil {
		return err
	}
	id, exists := c.baselineFor(c.image(), w)
	beside := &archive.Point{}
	if exists && id == w.latestID {
		beside = w.latest
	} else if exists {
		if beside, err = c.point(ctx, id); beside == nil {
			return err
		}
	}
	raises := c.planRaises(point, w.Walk)
	w.plan, w.latest, w.latestID = newReadPlan(point, beside, id, w.Walk, raises), point, w.Point
	if w.Of == meta.ReadBack {
		w.plan.skipEvicted(c.image())
	}
	if c.s.o.Faults.Plants(c.s.o.Faults.ChunksUnread) {
		w.plan.open, w.plan.waiting, w.plan.waitingBytes = nil, nil, 0
	}
	return nil
}

// point reads a restore point. It returns nil without an error if the point is damaged and the damage was recorded,
// or if the point never reached the store.
func (c *checkerState) point(ctx context.Context, id meta.PointID) (*archive.Point, error) {
	point, err := c.a.Point(ctx, id)
	if !archivestore.IsDamage(err) {
		return point, err
	}
	if p := c.image().Point(id.Number); p != nil && p.ID == id && p.Stored == 0 && p.Read == 0 && objects.CauseOf(err) == objects.Missing {
		c.scanned.include(id.Number) // The point never reached the store, so skip it.
		c.readBack.moveTo(meta.WalkIdle, meta.PointID{})
		return nil, nil
	}
	return nil, c.s.reportDamage(ctx, c.claim, pointDamage(id, err))
}
