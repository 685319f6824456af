package archiver

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// noteWalkEvery is how much of a long reading a change of the controller can cost.
const noteWalkEvery = 10 * time.Second

// walker is a walk, which may be ahead of the metadata.
type walker struct {
	meta.Walk
	step    *step // nil: that of its point is not made yet
	notedAt time.Time
	// latest is the point of the last step, which is the neighbour of the next. It is kept until the walk rests.
	latest   *catalog.Point
	latestID meta.PointID
}

// moveTo begins a point.
func (w *walker) moveTo(stage meta.WalkStage, id meta.PointID) {
	w.Stage, w.Point, w.step = stage, id, nil
	w.Next, w.Open, w.Bytes, w.Total = kafka.TopicIDPartition{}, nil, 0, 0
	if stage == meta.Rests {
		w.latest, w.latestID = nil, meta.PointID{}
	}
}

// readNew has one round read back.
func (c *checking) readNew(ctx context.Context) (bool, error) {
	c.aimReadBack(c.image())
	if c.readBack.Stage == meta.Rests {
		if c.s.checkers.isReadingBack.Swap(false) {
			clock.Signal(c.s.checkers.readBackEnded)
		}
		return false, nil
	}
	c.s.checkers.isReadingBack.Store(true)
	return c.goOn(ctx, &c.readBack)
}

// readOld has one round scrubbed, unless a new point waits.
func (c *checking) readOld(ctx context.Context) (bool, error) {
	if c.s.checkers.isReadingBack.Load() {
		return false, nil
	}
	image := c.image()
	was := c.scrub
	if c.aimScrub(image); was.Stage == meta.Rests && c.scrub.Stage != meta.Rests {
		if err := c.listAdopted(ctx); err != nil {
			c.scrub = was
			return false, err
		}
	}
	if c.scrub.Stage != meta.Rests {
		return c.goOn(ctx, &c.scrub)
	}
	if noted := image.Walk(meta.Scrub); noted.Proven < c.scrub.Proven {
		return false, c.note(ctx, &c.scrub, meta.PointID{})
	}
	return false, nil
}

func isReadable(image *meta.Image, id meta.PointID) bool {
	return image.Archive().Keeps(id) && image.Flaw(pointKey(id)) == nil
}

// wasRead reports whether a point of this generation can vouch for the objects that it shares with another.
func wasRead(image *meta.Image, p *meta.Point) bool { return p.Read != 0 && isReadable(image, p.ID) }

// aimReadBack stays with its point, or takes the next that waits.
func (c *checking) aimReadBack(image *meta.Image) {
	w := &c.readBack
	if w.Stage != meta.Rests && waitsForReading(image, image.Point(w.Point.Number)) {
		return
	}
	w.moveTo(meta.Rests, meta.PointID{})
	if p := c.nextUnread(image); p != nil {
		w.moveTo(meta.ReadsChanges, p.ID)
		w.Began = cmp.Or(w.Began, c.s.stamp())
		if p.Stored == 0 && !slices.Contains(c.unanswered, p.ID.Number) {
			c.unanswered = append(c.unanswered, p.ID.Number)
		}
	}
}

func waitsForReading(image *meta.Image, p *meta.Point) bool {
	return p != nil && p.Read == 0 && isReadable(image, p.ID)
}

// nextUnread takes new points in their order, and then goes back to older ones. So after an upgrade, the newest point does not wait
// for the whole history. One whose put has had no answer is tried, too, once a later one is stored.
func (c *checking) nextUnread(image *meta.Image) *meta.Point {
	newest := newestStored(image)
	if newest == nil {
		return nil
	}
	if c.looked == (looked{}) {
		c.looked = lookFrom(image, newest)
	}
	c.unanswered = slices.DeleteFunc(c.unanswered, func(number int64) bool {
		p := image.Point(number)
		return p == nil || p.Stored != 0 && !waitsForReading(image, p)
	})
	for _, number := range c.unanswered {
		if p := image.Point(number); p.Stored != 0 {
			return p
		}
	}
	for ; c.looked.until <= newest.ID.Number; c.looked.until++ {
		if p := image.Point(c.looked.until); waitsForReading(image, p) {
			return p
		}
	}
	for p := image.PointBefore(c.looked.first); p != nil; p = image.PointBefore(p.ID.Number) {
		if waitsForReading(image, p) {
			return p
		}
		c.looked.first = p.ID.Number
	}
	return nil
}

// looked are the numbers of points that do not wait to be read back: from first to below until.
type looked struct{ first, until int64 }

// lookFrom begins at the newest point that was read, or else at the newest.
func lookFrom(image *meta.Image, newest *meta.Point) looked {
	for p := newest; p != nil; p = image.PointBefore(p.ID.Number) {
		if p.Read != 0 {
			return looked{p.ID.Number, p.ID.Number}
		}
	}
	return looked{newest.ID.Number, newest.ID.Number}
}

// pass adds a point next to them.
func (l *looked) pass(number int64) {
	if *l != (looked{}) {
		l.first, l.until = min(l.first, number), max(l.until, number+1)
	}
}

// aimScrub goes from the newest point to the oldest. So what expires on its way is what it needs no more, and what is added is read back.
func (c *checking) aimScrub(image *meta.Image) {
	w, now := &c.scrub, c.s.stamp()
	interval := kafka.Timestamp(c.s.o.Broker.Settings().Archive.ScrubInterval.Milliseconds())
	firstRead := image.Walk(meta.ReadBack).Began
	since := now - max(w.Began, firstRead) // far below zero after a wrong clock
	isDue := firstRead != 0 && max(since, -since) >= interval
	if w.Stage == meta.Rests && !isDue || w.Stage != meta.Rests && isReadable(image, w.Point) {
		return
	}
	if w.Stage == meta.ReadsChanges {
		c.passScrubbed(image)
		return
	}
	newest, exists := c.earlier(image, meta.PointID{Generation: c.claim.Generation, Number: image.Archive().NextPoint})
	switch {
	case !exists || newest.Generation != c.claim.Generation:
		w.moveTo(meta.Rests, meta.PointID{})
	case w.Stage == meta.Rests:
		w.Began = now
		w.moveTo(meta.ReadsAll, newest)
	case newest.Compare(w.Point) > 0: // it keeps its place
		w.Point, w.step = newest, nil
	default:
		w.moveTo(meta.ReadsAll, newest)
	}
}

// passScrubbed goes on to the point before, or ends the scrub.
func (c *checking) passScrubbed(image *meta.Image) {
	w := &c.scrub
	if next, exists := c.earlier(image, w.Point); exists {
		w.moveTo(meta.ReadsChanges, next)
		return
	}
	w.Proven, w.Ended = w.Began, c.s.stamp()
	w.moveTo(meta.Rests, meta.PointID{})
}

// earlier is the nearest point before one that a scrub takes.
func (c *checking) earlier(image *meta.Image, id meta.PointID) (meta.PointID, bool) {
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

// later is the nearest one after it.
func (c *checking) later(image *meta.Image, id meta.PointID) (meta.PointID, bool) {
	n, _ := slices.BinarySearchFunc(c.adopted, id, meta.PointID.Compare)
	for _, adopted := range c.adopted[n:] {
		if adopted != id && isReadable(image, adopted) {
			return adopted, true
		}
	}
	for p := range image.PointsFrom(id.Number + 1) {
		if id.Generation != c.claim.Generation { // generations share no object
			break
		}
		if wasRead(image, p) {
			return p.ID, true
		}
	}
	return meta.PointID{}, false
}

// neighbour is the point whose objects a walk leaves out.
func (c *checking) neighbour(image *meta.Image, w *walker) (meta.PointID, bool) {
	if w.Stage == meta.ReadsAll {
		return meta.PointID{}, false
	}
	if id, exists := c.earlier(image, w.Point); w.Of == meta.ReadBack && exists && id.Generation == c.claim.Generation {
		return id, true
	}
	return c.later(image, w.Point)
}

// goOn reports whether it has done anything, which it has unless it waits for a restore.
func (c *checking) goOn(ctx context.Context, w *walker) (bool, error) {
	image := c.image()
	switch {
	case w.step == nil:
		w.notedAt = c.s.now()
		return true, c.makeStep(ctx, w)
	case len(w.step.open)+len(w.step.waiting) == 0:
		return true, c.endStep(ctx, w)
	case !c.yielding.mayRead(image, c.s.now(), c.s.o.Broker.Settings().Archive.Interval):
		return false, nil
	}
	if err := c.round(ctx, image, w); err != nil || c.s.now().Sub(w.notedAt) < noteWalkEvery {
		return true, err
	}
	return true, c.note(ctx, w, meta.PointID{})
}

func (c *checking) endStep(ctx context.Context, w *walker) error {
	through := *w
	if w.Of == meta.Scrub {
		c.noteScrubbed(ctx, w.Point)
		c.passScrubbed(c.image())
	} else {
		w.moveTo(meta.Rests, meta.PointID{})
	}
	err := c.note(ctx, w, through.Point)
	if err != nil {
		*w = through
	}
	return err
}

// noteScrubbed tells which adopted points a scrub has seen. Without the note a point stays unread, so a full store stops no scrub.
func (c *checking) noteScrubbed(ctx context.Context, id meta.PointID) {
	if _, isNoted := slices.BinarySearchFunc(c.scrubbed, id, meta.PointID.Compare); isNoted || id.Generation == c.claim.Generation {
		return
	}
	ctx, cancel := c.s.within(ctx, errandFor)
	defer cancel()
	if err := c.a.NoteScrubbed(ctx, id); err != nil {
		c.s.o.Log.Warn("an adopted point is listed as unread until the next scrub", "point", id.String(), "error", err)
	}
}

func (c *checking) note(ctx context.Context, w *walker, read meta.PointID) error {
	w.notedAt = c.s.now()
	return c.s.submit(ctx, controller.NoteWalk{Claim: c.claim, Walk: w.Walk, Read: read, At: c.s.stamp()})
}

// makeStep makes none if a point is damaged. The next turn passes over that one.
func (c *checking) makeStep(ctx context.Context, w *walker) error {
	point, err := c.point(ctx, w.Point)
	if point == nil {
		return err
	}
	id, exists := c.neighbour(c.image(), w)
	beside := &catalog.Point{}
	if exists && id == w.latestID {
		beside = w.latest
	} else if exists {
		if beside, err = c.point(ctx, id); beside == nil {
			return err
		}
	}
	if c.s.o.Faults.Plants(c.s.o.Faults.ChunksUnread) {
		beside = point
	}
	w.step, w.latest, w.latestID = newStep(point, beside, id, w.Walk), point, w.Point
	return nil
}

// point is nil without an error where its damage is recorded.
func (c *checking) point(ctx context.Context, id meta.PointID) (*catalog.Point, error) {
	point, err := c.a.Point(ctx, id)
	if !archive.IsDamage(err) {
		return point, err
	}
	if p := c.image().Point(id.Number); p != nil && p.ID == id && p.Stored == 0 && p.Read == 0 && objects.CauseOf(err) == objects.Missing {
		c.looked.pass(id.Number) // it has never reached the store
		c.readBack.moveTo(meta.Rests, meta.PointID{})
		return nil, nil
	}
	return nil, c.s.report(ctx, c.claim, pointFlaw(id, err))
}
