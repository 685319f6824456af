package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/ops"
	"holdfast/internal/ops/restore"
	"holdfast/internal/protocol/kafka"
)

func timeOf(t kafka.Timestamp) time.Time { return time.UnixMilli(int64(t)) }

func (w *world) archiveAt(c *ops.Conn) restore.Cluster {
	return restore.Cluster{Conn: c, Tell: func(text string) { w.note("operator is told: %s", text) }}
}

// beginBackups restores a topic from some kept point now and then. In the end every kept point is read whole.
func beginBackups(w *world) func() {
	history := kadm.AlterConfig{Name: "archive.history.ms", Value: new(fmt.Sprint(w.store.history.Milliseconds()))}
	w.insist("set the history", func(ctx context.Context) error {
		answers, err := w.main.admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{history})
		if err != nil {
			return err
		}
		return answers[0].Err
	})
	w.main.operate("archive init", w.dice("init"), func(ctx context.Context, c *ops.Conn) error {
		_, err := w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.Init})
		return err
	})
	count := 0
	tryPoint := func(point catalog.Head, dice *rand.Rand) {
		count++
		w.tryPoint(point, oneOf(dice, w.lastingStreams()...), fmt.Sprint("copy", count), dice)
	}
	w.repeat("backups", 10*time.Second, func(dice *rand.Rand) {
		points := []catalog.Head{w.makePoint(dice)}
		if dice.IntN(2) == 0 {
			points = append(points, w.listPoints(dice)...)
		}
		if point := oneOf(dice, points...); point.IsComplete() {
			tryPoint(point, dice)
		}
	})
	return func() {
		dice := w.dice("last point")
		tryPoint(w.makeCompletePoint(dice), dice)
		for _, point := range w.listPoints(dice) {
			w.verifyPoint(point, dice)
		}
		w.meet("backups")
	}
}

// makePoint returns one that began after the command. The operator claims the archive where the status asks for that.
func (w *world) makePoint(dice *rand.Rand) (point catalog.Head) {
	asked := time.Now().Truncate(time.Millisecond)
	call := archivecall.Call{Kind: archivecall.Point}
	w.main.operate("archive point", dice, func(ctx context.Context, c *ops.Conn) error {
		for {
			answer, err := w.archiveAt(c).Try(ctx, call)
			if err != nil {
				return errors.Join(err, w.claimIfDue(ctx, c))
			}
			if call.After = max(call.After, answer.After); answer.Point != nil {
				point = *answer.Point
				return nil
			}
			<-time.After(250 * time.Millisecond)
		}
	})
	w.note("point %+v", point)
	if timeOf(point.Began).Before(asked) {
		w.fail("a point that was asked for at %s began at %s", w.stamp(asked), w.stamp(timeOf(point.Began)))
	}
	return point
}

func (w *world) makeCompletePoint(dice *rand.Rand) (point catalog.Head) {
	w.insist("a point is complete", func(context.Context) error {
		if point = w.makePoint(dice); !point.IsComplete() {
			return fmt.Errorf("it lacks %d partitions and %d coordinators", point.Incomplete, point.Silent)
		}
		return nil
	})
	return point
}

// claimIfDue uses force, because the newest point may have copies that the operator has deleted since.
func (w *world) claimIfDue(ctx context.Context, c *ops.Conn) error {
	status, err := ops.Archive(ctx, c)
	if err != nil || status.Ownership == "owner" || w.store.isCloned() {
		return err
	}
	w.note("operator: archive claim, because of the ownership %q", status.Ownership)
	_, err = w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.Claim, Force: true})
	return err
}

// listPoints has those that are called complete.
func (w *world) listPoints(dice *rand.Rand) (points []catalog.Head) {
	w.main.run("archive list", dice, func(ctx context.Context, c *ops.Conn) (err error) {
		points, err = w.completePoints(ctx, c)
		return err
	})
	return points
}

func (w *world) completePoints(ctx context.Context, c *ops.Conn) (points []catalog.Head, _ error) {
	answer, err := w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.List})
	for _, p := range answer.Points {
		switch {
		case p.Error != nil:
			return nil, p.Error
		case p.IsComplete():
			points = append(points, p.Head)
		}
	}
	return points, err
}

// hasExpired fails the world if a complete point is gone before its history has passed.
func (w *world) hasExpired(ctx context.Context, c *ops.Conn, point catalog.Head) bool {
	kept, err := w.completePoints(ctx, c)
	if err != nil || slices.ContainsFunc(kept, func(p catalog.Head) bool { return p.Point == point.Point }) {
		return false
	}
	if age := time.Since(timeOf(point.Finished)); age < w.store.history || len(kept) == 0 {
		w.fail("point %s is gone after %v of its %v; %d complete ones are left", point.Point, age, w.store.history, len(kept))
	}
	w.note("point %s has expired", point.Point)
	return true
}

func (w *world) verifyPoint(point catalog.Head, dice *rand.Rand) {
	w.main.run("archive verify "+point.Point, dice, func(ctx context.Context, c *ops.Conn) error {
		v, err := restore.Verify(ctx, w.archiveAt(c), archivecall.Choice{Point: point.Point}, nil, func(restore.Verification) {})
		switch {
		case err == nil && len(v.Damaged) == 0:
			w.tried("complete, by verify")
		case w.hasExpired(ctx, c, point):
		case err != nil:
			return err
		default:
			w.fail("point %s is kept as complete, and is damaged: %v", point.Point, v.Damaged)
		}
		return nil
	})
}

// tryPoint restores a topic under another name, and judges the copy.
func (w *world) tryPoint(point catalog.Head, s *stream, as string, dice *rand.Rand) {
	if len(s.acknowledgedBefore(w.store.vouchedUntil(timeOf(point.Began)))) == 0 { // the topic may be younger than the point
		return
	}
	request := restore.Request{Choice: archivecall.Choice{Point: point.Point}, Topics: []string{s.topic}, Wish: archivecall.Wish{As: as}}
	begun, expired := restore.Plan{}, false
	what := fmt.Sprintf("restore %s of point %s as %s", s.topic, point.Point, as)
	w.main.operate(what, dice, func(ctx context.Context, c *ops.Conn) error {
		err := w.beginRestore(ctx, c, request, &begun)
		if expired = err != nil && w.hasExpired(ctx, c, point); expired {
			return nil
		}
		return err
	})
	if begun.Number > 0 {
		w.judgeRestore(begun, s, as, dice)
		w.tried("complete, by a restore")
		w.main.deleteTopic(as, purging, dice)
	}
}

var errRefused = errors.New("the restore is refused")

// beginRestore leaves the plan of the restore in begun. That may be one that an earlier run has begun, or even finished.
func (w *world) beginRestore(ctx context.Context, c *ops.Conn, r restore.Request, begun *restore.Plan) error {
	archive := w.archiveAt(c)
	plan, err := archive.Plan(ctx, r)
	if err == nil && len(plan.Obstacles) == 0 {
		plan, err = archive.Begin(ctx, r, plan)
	}
	if err == nil && len(plan.Obstacles) > 0 {
		err = fmt.Errorf("%w: %v", errRefused, plan.Obstacles)
	}
	switch {
	case err == nil:
		*begun = plan
	case begun.Number > 0:
		return nil
	}
	return err
}

// awaitRestore fails the world if the restore ends otherwise than wanted.
func (w *world) awaitRestore(number int64, want restore.Stage, dice *rand.Rand) {
	w.main.run(fmt.Sprint("follow restore ", number), dice, func(ctx context.Context, c *ops.Conn) error {
		for watcher := (restore.Watcher{Clock: c.Clock, Number: number}); ; <-time.After(500 * time.Millisecond) {
			status, err := w.archiveAt(c).Status(ctx)
			if err != nil {
				return err
			}
			switch r, stage, err := watcher.See(status); {
			case err != nil || stage == want:
				return err
			case stage != restore.Unseen && stage != restore.Running:
				w.fail("restore %d has the stage %d, and should come to %d: %+v", number, stage, want, r)
			}
		}
	})
}

func (w *world) judgeRestore(begun restore.Plan, s *stream, as string, dice *rand.Rand) {
	w.awaitRestore(begun.Number, restore.Restored, dice)
	promise := claim{what: fmt.Sprintf("%s, restored from point %s,", as, begun.Point.Point),
		since: w.store.vouchedUntil(timeOf(begun.Point.Began)), until: timeOf(begun.Point.Finished + 1)}
	w.awaitCalm() // a deposed leader would show less than was restored
	for partition := range s.partitions {
		for e := range s.check(promise, partition, w.main.read(as, partition, 0).records) {
			if e.sent.After(promise.until) {
				w.fail("%s has %v, which was sent after the point had finished", promise.what, e)
			}
		}
	}
}

// beginRestores purges a topic, restores it, cancels that by deleting the copy, and restores it again after the next point.
func beginRestores(w *world) func() {
	count := 0
	w.repeat("restores", 3*time.Second, func(dice *rand.Rand) {
		count++
		s := w.main.newStream(fmt.Sprint("purged", count), 1)
		for range 3 {
			s.writeLot(10, dice)
			w.makeCompletePoint(dice)
		}
		w.main.deleteTopic(s.topic, purging, dice)
		if first, ok := w.restoreByName(s, dice); ok {
			<-time.After(between(dice, 0, 12*chunkRead))
			w.note("restore %d is cancelled, unless it has ended", first.Number)
			w.main.deleteTopic(s.topic, keeping, dice)
			w.makePoint(dice)
			w.meet("restores")
		}
		if second, ok := w.restoreByName(s, dice); ok {
			w.judgeRestore(second, s, s.topic, dice)
			w.tried("restored, after a cancelled restore")
			w.main.deleteTopic(s.topic, purging, dice)
		}
	})
	return nothing
}

// restoreByName leaves the choice of the point to the product, which may refuse: the points with the topic expire.
func (w *world) restoreByName(s *stream, dice *rand.Rand) (begun restore.Plan, ok bool) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	err := w.main.runOnce(ctx, dice, func(ctx context.Context, c *ops.Conn) error {
		return w.beginRestore(ctx, c, restore.Request{Topics: []string{s.topic}}, &begun)
	})
	w.note("operator: restore %s: number %d, of point %s: %v", s.topic, begun.Number, begun.Point.Point, err)
	return begun, err == nil
}
