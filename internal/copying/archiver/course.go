package archiver

import (
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// The pause of a partition doubles from retryFirst to pauseLast, or to pauseWasted while each try throws chunks away.
	pauseLast   = 30 * time.Second
	pauseWasted = 5 * time.Minute
	// shrinkAgain is how long a whole upload that only makes the backup smaller is put off when it cannot end.
	shrinkAgain = 6 * time.Hour
	// blameStoreEvery is how often a failed upload stops all others until the store has passed a check.
	blameStoreEvery = time.Minute
)

// course is what a leader remembers of a partition.
type course struct {
	want     catalog.Want
	isBusy   bool
	draft    *draft // of its last upload, while it is not busy
	shrinkAt time.Time
	retry
}

// retry is zero unless the last upload of a partition has failed.
type retry struct {
	failure           *objects.Error
	since             time.Time // of the first failure in a row
	failedAt, retryAt time.Time
	hasWorked         bool // the last upload, though its manifest is not accepted yet
}

// fail doubles the pause, up to a limit.
func (r *retry) fail(why *objects.Error, now time.Time, limit time.Duration) {
	if r.failure == nil {
		r.since = now
	}
	pause := min(max(2*r.retryAt.Sub(r.failedAt), retryFirst), limit)
	r.failure, r.failedAt, r.retryAt = why, now, now.Add(pause)
}

// noteWaiting is for a manifest that waits for the controller. An upload that has ended early keeps its own failure.
func (r *retry) noteWaiting(why *objects.Error, now time.Time) {
	if r.failure == nil {
		r.since = now
	}
	if r.hasWorked {
		r.failure = why
	}
}

// noteAccepted keeps the failure and the pause of an upload that has ended early.
func (r *retry) noteAccepted() {
	if r.hasWorked {
		*r = retry{}
	}
}

// isTold reports whether the status names the partition. Damage is named at once. Other failures may pass, or be those of the store.
func (r retry) isTold(now time.Time, storeFails bool) bool {
	if r.failure == nil {
		return false
	}
	isDamage := r.failure.Cause == archivecall.Unreadable || r.failure.Cause.IsDamage()
	return isDamage || !storeFails && r.failure.Cause != overtaken && now.Sub(r.since) >= archivecall.Patience
}

func (r retry) hangs() bool { return r.failure != nil && r.failure.Cause == objects.Hangs }

func (c course) mayShrink(isQuiet bool, now time.Time) bool {
	return isQuiet && !now.Before(c.shrinkAt)
}

// rest forgets all but a want that has come since one was met, and an upload that is put off.
func (c *course) rest(met catalog.Want, now time.Time) {
	if c.want == met {
		c.want = catalog.Want{}
	}
	if !now.Before(c.shrinkAt) {
		c.shrinkAt = time.Time{}
	}
	c.retry = retry{}
}

// overtaken stands for archive.ErrOvertaken. No report has it: a point says what it lacks for that reason.
const overtaken objects.Cause = "overtaken"

// noteFailure sets the pause of the partition. isStored: the upload has ended early, with a manifest.
func (u *uploader) noteFailure(ctx context.Context, d *draft, err error, isStored bool) {
	id, why := d.Next.ID, objects.ErrorOf(err)
	switch _, isOfLog := errors.AsType[archive.LogError](err); {
	case errors.Is(err, archive.ErrOvertaken):
		why = objects.Errorf(overtaken, "%v", err)
	case isOfLog:
		why = objects.Errorf(archivecall.Unreadable, "%v", err)
	case archive.IsDamage(err) && d.Previous != nil:
		u.s.distrust(ctx, d.claim, d.Previous, err)
	case u.blamesStore(id):
		u.s.reach.fail(ctx, err, true)
	}
	limit := pauseLast
	if !isStored && d.HasProgress() && !d.survives(err) && !d.Task.OnlyShrinks() {
		limit = pauseWasted
	}
	u.change(id, func(c *course) { c.fail(why, u.s.now(), limit) })
}

// blamesStore decides whether a failed upload stops the others. It does not where another partition has worked since this one failed
// before, nor again and again: each time the store passes its check, and all others would only get the moments in between.
func (u *uploader) blamesStore(id kafka.TopicIDPartition) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	c, now := u.courses[id], u.s.now()
	if c.failure != nil && u.workedAt.After(c.since) || !u.failedAt.IsZero() && now.Sub(u.failedAt) < blameStoreEvery {
		return false
	}
	u.failedAt = now
	return true
}

// inTurn orders partitions that have failed, first the one that has waited longest. Of those whose calls hang, only one runs at
// a time: each keeps a worker and a buffer from the others.
func (u *uploader) inTurn(ids []kafka.TopicIDPartition) []kafka.TopicIDPartition {
	u.mu.Lock()
	defer u.mu.Unlock()
	slices.SortStableFunc(ids, func(x, y kafka.TopicIDPartition) int { return u.courses[x].failedAt.Compare(u.courses[y].failedAt) })
	oneHangs := false
	for _, c := range u.courses {
		oneHangs = oneHangs || c.isBusy && c.hangs()
	}
	return slices.DeleteFunc(ids, func(id kafka.TopicIDPartition) bool {
		waits := oneHangs && u.courses[id].hangs()
		oneHangs = oneHangs || u.courses[id].hangs()
		return waits
	})
}

// lacksRoom reports whether the last upload of a partition has found the store full.
func (u *uploader) lacksRoom() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, c := range u.courses {
		if c.failure != nil && c.failure.Cause == objects.Full {
			return true
		}
	}
	return false
}
