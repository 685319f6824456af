package archiver

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
)

const (
	// rechecksAtOnce is how many damaged objects one turn tries again. Each may take as long as the store needs to fail.
	rechecksAtOnce = 8
	// recheckEvery is the least pause after a turn in which none of them was back, unless points come more often.
	recheckEvery = time.Minute
	// callsAtOnce is how many points one turn of the roll call asks for.
	callsAtOnce = 100
)

// trace finds the points that list damaged objects: all of them for a new flaw, and each new one for a flaw that lasts.
func (c *checking) trace(ctx context.Context) (bool, error) {
	image := c.image()
	flaws, end := untraced(image)
	if len(flaws) == 0 {
		return false, nil
	}
	generation, from := flaws[0].In.Generation, end
	for _, f := range flaws {
		if from = min(from, f.Until); f.Trace == meta.Untraced {
			from = 0
		}
	}
	var points []meta.PointID
	for p := range image.PointsFrom(from) {
		if p.ID.Number < end {
			points = append(points, p.ID)
		}
	}
	if generation != c.claim.Generation {
		points, end = slices.Clone(c.adopted), 1<<62
	}
	points = slices.DeleteFunc(points, func(id meta.PointID) bool { return id.Generation != generation || !isReadable(image, id) })
	tracer := archive.Tracer{Archive: c.a, Unreadable: map[meta.PointID]error{}}
	spans, err := tracer.Trace(ctx, points, end, flaws)
	if err = cmp.Or(err, c.reportPoints(ctx, tracer.Unreadable)); err != nil {
		return false, err
	}
	command := controller.SettleFlaws{Claim: c.claim}
	for i, f := range flaws {
		command.Traced = append(command.Traced, traced(f, spans[i], generation == c.claim.Generation && spans[i].Until == end))
	}
	return true, c.s.submit(ctx, command)
}

// untraced are the first flaws of one generation that have points to look at. end is the number after the newest stored point.
func untraced(image *meta.Image) (flaws []*meta.Flaw, end int64) {
	if newest := newestStored(image); newest != nil {
		end = newest.ID.Number + 1
	}
	for f := range image.Flaws() {
		isDue := f.Trace == meta.Untraced || f.Trace == meta.Lasting && (f.Until < end || f.In.Generation != image.Archive().Generation)
		if isDue && len(flaws) < flawsAtOnce && (len(flaws) == 0 || f.In.Generation == flaws[0].In.Generation) {
			flaws = append(flaws, f)
		}
	}
	return flaws, end
}

// traced adds a span to what was known.
func traced(f *meta.Flaw, span archive.Span, lasts bool) controller.TracedFlaw {
	t := controller.TracedFlaw{FlawKey: f.FlawKey, Trace: meta.Bounded, First: span.First, Until: max(span.First, span.Until)}
	if lasts {
		t.Trace = meta.Lasting
	}
	if f.First < f.Until {
		t.First, t.Until = min(t.First, f.First), max(t.Until, f.Until)
	}
	return t
}

// reportPoints leaves out those that may never have reached the store.
func (c *checking) reportPoints(ctx context.Context, damaged map[meta.PointID]error) error {
	var flaws []controller.FoundFlaw
	for id, err := range damaged {
		if p := c.image().Point(id.Number); id.Generation != c.claim.Generation || p != nil && p.Stored != 0 {
			flaws = append(flaws, pointFlaw(id, err))
		}
	}
	return c.s.report(ctx, c.claim, flaws...)
}

// recheck ends the flaws of objects that were put back, or whose server is.
func (c *checking) recheck(ctx context.Context) (bool, error) {
	began := c.s.now()
	if began.Before(c.recheckAt) {
		return false, nil
	}
	var flaws []*meta.Flaw
	for f := range c.image().Flaws() {
		if f.Compare(c.rechecked) > 0 && f.Trace != meta.Untraced && f.FlawKey != meta.FurtherFlaws && len(flaws) < rechecksAtOnce {
			flaws = append(flaws, f)
		}
	}
	if c.rechecked = (meta.FlawKey{}); len(flaws) == 0 {
		return false, nil
	}
	if len(flaws) == rechecksAtOnce {
		c.rechecked = flaws[len(flaws)-1].FlawKey
	}
	healed, err := c.a.Healed(ctx, flaws)
	isAnyBack := len(healed) > 0
	healed = slices.DeleteFunc(healed, func(key meta.FlawKey) bool {
		f := c.image().Flaw(key)
		if f != nil && !f.IsChunk() {
			select {
			case c.s.checkers.healedLists <- key:
			default: // the next try finds it again
			}
		}
		return f == nil || !f.IsChunk()
	})
	if !isAnyBack {
		pause := min(recheckEvery, c.s.o.Broker.Settings().Archive.Interval)
		c.recheckAt = c.s.now().Add(max(pause, 4*c.s.now().Sub(began)))
	}
	if len(healed) == 0 {
		return false, err
	}
	return true, c.heal(ctx, healed)
}

// takeHealed waits for the point that is being read back: that has passed over what a damaged list names, and would never come back
// to it. The points that have the list are then read again, so one that is gone again is found again.
func (c *checking) takeHealed(ctx context.Context) (bool, error) {
	var healed []meta.FlawKey
	for lists := c.s.checkers.healedLists; c.readBack.Stage == meta.Rests && len(lists) > 0 && len(healed) < flawsAtOnce; {
		healed = append(healed, <-lists)
	}
	if len(healed) == 0 {
		return false, nil
	}
	c.looked = looked{}
	return true, c.heal(ctx, healed)
}

func (c *checking) heal(ctx context.Context, healed []meta.FlawKey) error {
	c.s.o.Log.Info("damaged objects of the archive can be read again", "objects", len(healed), "first", healed[0].Name)
	return c.s.submit(ctx, controller.SettleFlaws{Claim: c.claim, Healed: healed})
}

// callRoll looks whether the points are there with their sizes, as often as leaders do for the present manifests.
func (c *checking) callRoll(ctx context.Context) (bool, error) {
	if c.s.now().Sub(c.calledAt) < c.s.sweepEvery() {
		return false, nil
	}
	image := c.image()
	var ids []meta.PointID
	for p := range image.PointsFrom(c.called) {
		if len(ids) == callsAtOnce {
			break
		}
		if p.Stored != 0 && isReadable(image, p.ID) {
			ids = append(ids, p.ID)
		}
	}
	damaged, err := c.a.FindPoints(ctx, ids)
	if err = cmp.Or(err, c.reportPoints(ctx, damaged)); err != nil {
		return false, err
	}
	if len(ids) < callsAtOnce {
		c.called, c.calledAt = 0, c.s.now()
		return false, nil
	}
	c.called = ids[len(ids)-1].Number + 1
	return true, nil
}
