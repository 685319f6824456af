package archivesvc

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
)

const (
	// rechecksAtOnce is how many damaged objects are retried in one step. It is small because each retry may take
	// as long as the store needs to fail.
	rechecksAtOnce = 8
	// recheckEvery is the minimum delay after a retry in which no damaged object had recovered. If the backup
	// interval is shorter, that interval is used.
	recheckEvery = time.Minute
	// auditBatch is how many restore points one step of the audit checks.
	auditBatch = 100
)

// trace finds the restore points that list damaged objects, and records them in the metadata. For newly found
// damage it searches all points. For damage that the newest point still listed, it searches only the points added
// since.
func (c *checkerState) trace(ctx context.Context) (bool, error) {
	image := c.image()
	damaged, end := untraced(image)
	if len(damaged) == 0 {
		return false, nil
	}
	generation, from := damaged[0].In.Generation, end
	for _, f := range damaged {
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
	tracer := archivestore.Tracer{Archive: c.a, Unreadable: map[meta.PointID]error{}}
	spans, err := tracer.Trace(ctx, points, end, damaged)
	if err = cmp.Or(err, c.reportPoints(ctx, tracer.Unreadable)); err != nil {
		return false, err
	}
	command := controller.SettleDamage{Claim: c.claim}
	for i, f := range damaged {
		command.Traced = append(command.Traced, traced(f, spans[i], generation == c.claim.Generation && spans[i].Until == end))
	}
	return true, c.s.submit(ctx, command)
}

// untraced returns a batch of damaged objects, all from one ownership generation, for which restore points remain
// to be searched. `end` is the number after the newest stored point.
func untraced(image *meta.Image) (damaged []*meta.DamagedObject, end int64) {
	if newest := newestStored(image); newest != nil {
		end = newest.ID.Number + 1
	}
	for f := range image.DamagedObjects() {
		isDue := f.Trace == meta.Untraced || f.Trace == meta.OpenEnded && (f.Until < end || f.In.Generation != image.Archive().Generation)
		if isDue && len(damaged) < damageBatch && (len(damaged) == 0 || f.In.Generation == damaged[0].In.Generation) {
			damaged = append(damaged, f)
		}
	}
	return damaged, end
}

// traced merges `span` into the range of restore points already known to list the damaged object `f`. `lasts` is
// true if the newest point still lists the object.
func traced(f *meta.DamagedObject, span archivestore.Span, lasts bool) controller.TracedDamage {
	t := controller.TracedDamage{DamageKey: f.DamageKey, Trace: meta.Bounded, First: span.First, Until: max(span.First, span.Until)}
	if lasts {
		t.Trace = meta.OpenEnded
	}
	if f.First < f.Until {
		t.First, t.Until = min(t.First, f.First), max(t.Until, f.Until)
	}
	return t
}

// reportPoints records the given restore points as damaged. It skips points whose write to the store was never
// confirmed.
func (c *checkerState) reportPoints(ctx context.Context, damaged map[meta.PointID]error) error {
	var reports []controller.FoundDamage
	for id, err := range damaged {
		if p := c.image().Point(id.Number); id.Generation != c.claim.Generation || p != nil && p.Stored != 0 {
			reports = append(reports, pointDamage(id, err))
		}
	}
	return c.s.reportDamage(ctx, c.claim, reports...)
}

// recheck re-reads damaged objects, and clears the damage record of each object that is readable again, because the
// object was put back or its server has recovered.
func (c *checkerState) recheck(ctx context.Context) (bool, error) {
	began := c.s.now()
	if began.Before(c.recheckAt) {
		return false, nil
	}
	var damaged []*meta.DamagedObject
	for f := range c.image().DamagedObjects() {
		if f.Compare(c.rechecked) > 0 && f.Trace != meta.Untraced && f.DamageKey != meta.DamageOverflow && len(damaged) < rechecksAtOnce {
			damaged = append(damaged, f)
		}
	}
	if c.rechecked = (meta.DamageKey{}); len(damaged) == 0 {
		return false, nil
	}
	if len(damaged) == rechecksAtOnce {
		c.rechecked = damaged[len(damaged)-1].DamageKey
	}
	healed, err := c.a.ReadableAgain(ctx, damaged)
	isAnyBack := len(healed) > 0
	healed = slices.DeleteFunc(healed, func(key meta.DamageKey) bool {
		f := c.image().DamagedObject(key)
		if f != nil && !f.IsChunk() {
			select {
			case c.s.checkers.healedLists <- key:
			default: // The channel is full; the next recheck finds it again.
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

// takeHealed clears the damage records of manifests, pages and restore points that are readable again. It waits
// until no read-back is running, because a running read-back has skipped the objects that those lists name and
// would never return to them. The affected points are then read again, which also detects a list that is lost
// again.
func (c *checkerState) takeHealed(ctx context.Context) (bool, error) {
	var healed []meta.DamageKey
	isReading := c.readBack.plan != nil || c.readBack.Next != kafka.TopicIDPartition{} // A point may wait without being read.
	for lists := c.s.checkers.healedLists; !isReading && len(lists) > 0 && len(healed) < damageBatch; {
		healed = append(healed, <-lists)
	}
	if len(healed) == 0 {
		return false, nil
	}
	c.scanned = scannedRange{}
	return true, c.heal(ctx, healed)
}

func (c *checkerState) heal(ctx context.Context, healed []meta.DamageKey) error {
	c.s.o.Log.Info("damaged objects of the archive can be read again", "objects", len(healed), "first", healed[0].Name)
	return c.s.submit(ctx, controller.SettleDamage{Claim: c.claim, Healed: healed})
}

// auditPoints checks that the restore points exist in the store with the right sizes. It runs as often as the
// leaders audit their current manifests.
func (c *checkerState) auditPoints(ctx context.Context) (bool, error) {
	if c.s.now().Sub(c.auditedAt) < c.s.sweepEvery() {
		return false, nil
	}
	image := c.image()
	var ids []meta.PointID
	for p := range image.PointsFrom(c.auditNext) {
		if len(ids) == auditBatch {
			break
		}
		if p.Stored != 0 && isReadable(image, p.ID) {
			ids = append(ids, p.ID)
		}
	}
	damaged, err := c.a.AuditPoints(ctx, ids)
	if err = cmp.Or(err, c.reportPoints(ctx, damaged)); err != nil {
		return false, err
	}
	if len(ids) < auditBatch {
		c.auditNext, c.auditedAt = 0, c.s.now()
		return false, nil
	}
	c.auditNext = ids[len(ids)-1].Number + 1
	return true, nil
}
