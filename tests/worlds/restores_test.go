package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/restore"
)

// tryPoint restores a topic from a restore point under another name, and checks the restored records.
func (w *world) tryPoint(point archive.Head, s *stream, as string, dice *rand.Rand) {
	// The topic may be newer than the restore point.
	if len(s.acknowledgedBefore(w.store.vouchedUntil(timeOf(point.Began)))) == 0 {
		return
	}
	request := restore.Request{Choice: archivecall.Choice{Point: point.Point}, Topics: []string{s.topic},
		Options: archivecall.RestoreOptions{As: as}}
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

// restoreElsewhere restores everything into a new single-broker cluster that shares only the object store.
func (w *world) restoreElsewhere(point archive.Head, dice *rand.Rand) {
	w.setHistory(time.Hour) // A restore in another cluster does not keep its restore point from expiring.
	target := w.newSite("spare", 1, "archive.url", storeDir)
	target.start()
	defer target.stop()
	var begun restore.Plan
	request := restore.Request{Options: archivecall.RestoreOptions{All: true, Replicas: 1}}
	target.operate("restore all", dice, func(ctx context.Context, c *ops.Conn) error { return w.beginRestore(ctx, c, request, &begun) })
	target.awaitRestore(begun.Number, dice)
	if begun.Point.Began < point.Began {
		w.fail("a restore of all takes point %s, although %s is newer and complete", begun.Point.Point, point.Point)
	}
	for _, s := range w.streams {
		target.checkRestored(begun, s, s.topic)
	}
	if w.mark != nil {
		w.mark.check(target, claim{what: "a restored cluster", since: timeOf(begun.Point.Began)})
	}
	w.tried("complete, by a restore of all")
}

var errRefused = errors.New("the restore is refused")

// beginRestore starts a restore and stores its plan in `begun`. The plan may be that of a restore which an earlier
// call has started, or even finished.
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

// awaitRestore waits for a restore, and fails the world if it ends without all the data of its restore point.
func (s *site) awaitRestore(number int64, dice *rand.Rand) {
	w := s.w
	s.run(fmt.Sprint("follow restore ", number), dice, func(ctx context.Context, c *ops.Conn) error {
		for watcher := (restore.Watcher{Clock: c.Clock, Number: number}); ; <-time.After(500 * time.Millisecond) {
			status, err := w.archiveAt(c).Status(ctx)
			if err != nil {
				return err
			}
			switch r, stage, err := watcher.Observe(status); {
			case err != nil || stage == restore.Restored:
				return err
			// The restore continues when the damaged object is put back.
			case stage == restore.Damaged && w.store.hasSpoilt(""):
				return fmt.Errorf("it has the stage %d: %v", stage, r.Problems)
			case stage != restore.Unseen && stage != restore.Running:
				w.fail("restore %d has the stage %d: %+v", number, stage, r)
			}
		}
	})
}

func (w *world) judgeRestore(begun restore.Plan, s *stream, as string, dice *rand.Rand) {
	w.main.awaitRestore(begun.Number, dice)
	w.awaitCalm() // A deposed leader would return less than was restored.
	w.main.checkRestored(begun, s, as)
}

func (at *site) checkRestored(begun restore.Plan, s *stream, as string) {
	w := at.w
	promise := claim{what: fmt.Sprintf("%s, restored from point %s,", as, begun.Point.Point),
		since: w.store.vouchedUntil(timeOf(begun.Point.Began)), until: timeOf(begun.Point.Finished + 1)}
	for partition := range s.partitions {
		for e := range s.check(promise, partition, at.read(as, partition, 0).records) {
			if e.sent.After(promise.until) {
				w.fail("%s has %v, which was sent after the point had finished", promise.what, e)
			}
		}
	}
}

// beginRestores repeatedly purges a topic, restores it, cancels the restore by deleting the topic, and restores it
// again after the next restore point.
func beginRestores(w *world) func() {
	count := 0
	w.repeat("restores", 3*time.Second, func(dice *rand.Rand) {
		count++
		s := w.main.newStream(fmt.Sprint("purged", count), 1)
		for range 3 {
			s.writeRecords(10, dice)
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

// restoreByName starts a restore of the topic and lets Holdfast choose the restore point. The restore may be
// refused, because the points that contain the topic expire.
func (w *world) restoreByName(s *stream, dice *rand.Rand) (begun restore.Plan, ok bool) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	err := w.main.runOnce(ctx, dice, func(ctx context.Context, c *ops.Conn) error {
		return w.beginRestore(ctx, c, restore.Request{Topics: []string{s.topic}}, &begun)
	})
	w.note("operator: restore %s: number %d, of point %s: %v", s.topic, begun.Number, begun.Point.Point, err)
	return begun, err == nil
}
