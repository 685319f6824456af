package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/restore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

func timeOf(t kafka.Timestamp) time.Time { return time.UnixMilli(int64(t)) }

func (w *world) archiveAt(c *ops.Conn) restore.Cluster {
	return restore.Cluster{Conn: c, OnRetry: func(text string) { w.note("operator is told: %s", text) }}
}

// beginBackups periodically restores a topic from a retained restore point. At the end, every retained point is
// read completely.
func beginBackups(w *world) func() {
	w.setHistory(w.store.history)
	w.main.operate("archive init", w.dice("init"), func(ctx context.Context, c *ops.Conn) error {
		_, err := w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.Init})
		return err
	})
	count := 0
	tryPoint := func(point archive.Head, dice *rand.Rand) {
		count++
		w.tryPoint(point, oneOf(dice, w.lastingStreams()...), fmt.Sprint("copy", count), dice)
	}
	w.repeat("backups", 10*time.Second, func(dice *rand.Rand) {
		points := []archive.Head{w.makePoint(dice)}
		if dice.IntN(2) == 0 {
			points = append(points, w.listPoints(dice)...)
		}
		if point := oneOf(dice, points...); point.IsComplete() {
			tryPoint(point, dice)
		}
	})
	return func() {
		dice := w.dice("last point")
		if last := w.makeCompletePoint(dice); dice.IntN(3) == 0 {
			w.restoreElsewhere(last, dice)
		} else {
			tryPoint(last, dice)
		}
		for _, point := range w.listPoints(dice) {
			w.verifyPoint(point, dice)
		}
		w.meet("backups")
	}
}

func (w *world) setHistory(history time.Duration) {
	change := kadm.AlterConfig{Name: "archive.history.ms", Value: new(fmt.Sprint(history.Milliseconds()))}
	asked := time.Now()
	w.note("operator: a history of %v", history)
	w.histories.allow(history)
	defer w.histories.confirm(asked)
	w.insist("set the history", func(ctx context.Context) error {
		answers, err := w.main.admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{change})
		if err != nil {
			return err
		}
		return answers[0].Err
	})
}

// makePoint returns a restore point that began after the call. It claims the archive if the archive status requires
// that.
func (w *world) makePoint(dice *rand.Rand) (point archive.Head) {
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

func (w *world) makeCompletePoint(dice *rand.Rand) (point archive.Head) {
	w.insist("a point is complete", func(context.Context) error {
		if point = w.makePoint(dice); !point.IsComplete() {
			return fmt.Errorf("it lacks %d partitions and %d coordinators", point.Incomplete, point.Silent)
		}
		return nil
	})
	return point
}

// claimIfDue claims the archive if the cluster is not its owner. It uses force, because the newest point may
// contain restored topics that the operator has since deleted.
func (w *world) claimIfDue(ctx context.Context, c *ops.Conn) error {
	if !w.store.claiming.TryLock() { // Two simultaneous claims would look like those of a cluster and its clone.
		return nil
	}
	defer w.store.claiming.Unlock()
	status, err := ops.Archive(ctx, c)
	if err != nil || status.Ownership == "owner" || w.store.isCloned() {
		return err
	}
	w.histories.allow(status.History) // A cluster recovery may have brought back an earlier value of archive.history.ms.
	w.note("operator: archive claim, because of the ownership %q", status.Ownership)
	_, err = w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.Claim, Force: true})
	return err
}

// claimOnce makes one attempt at claimIfDue. The caller is in a loop that shows whether the attempt has failed.
func (w *world) claimOnce(ctx context.Context, dice *rand.Rand) {
	if w.store != nil {
		_ = w.main.runOnce(ctx, dice, w.claimIfDue)
	}
}

// listPoints returns the restore points that the cluster reports as complete.
func (w *world) listPoints(dice *rand.Rand) (points []archive.Head) {
	w.main.run("archive list", dice, func(ctx context.Context, c *ops.Conn) (err error) {
		points, err = w.completePoints(ctx, c)
		return err
	})
	return points
}

func (w *world) completePoints(ctx context.Context, c *ops.Conn) (points []archive.Head, _ error) {
	answer, err := w.archiveAt(c).Try(ctx, archivecall.Call{Kind: archivecall.List})
	for i, p := range answer.Points {
		switch {
		case p.Error != nil && p.Error.Cause == objects.Missing && w.cloneMayHaveExpired(answer.Points[i+1:]):
			w.note("point %s is missing, and a clone may have expired it", p.Point)
			w.tried("expired, by a clone")
		case p.Error != nil:
			return nil, p.Error
		case p.IsComplete():
			points = append(points, p.Head)
		}
	}
	return points, err
}

// hasExpired reports whether a restore point is gone. It fails the world if a complete point was deleted before
// archive.history.ms had passed, unless a fault damaged the point's object.
func (w *world) hasExpired(ctx context.Context, c *ops.Conn, point archive.Head) bool {
	if w.store.hasSpoilt(point.Point + ".point") {
		return true
	}
	kept, err := w.completePoints(ctx, c)
	if err != nil || slices.ContainsFunc(kept, func(p archive.Head) bool { return p.Point == point.Point }) {
		return false
	}
	if age := time.Since(timeOf(point.Finished)); !w.mayHaveExpired(timeOf(point.Finished)) || len(kept) == 0 {
		w.fail("point %s is gone after %v, before any history has passed; %d complete ones are left", point.Point, age, len(kept))
	}
	w.note("point %s has expired", point.Point)
	return true
}

func (w *world) verifyPoint(point archive.Head, dice *rand.Rand) {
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
