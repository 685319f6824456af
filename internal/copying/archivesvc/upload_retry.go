package archivesvc

import (
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// The backoff of a partition's upload doubles from storeBackoffMin up to uploadBackoffMax. The limit is
	// wastedBackoffMax while each attempt discards chunks that it has already uploaded.
	uploadBackoffMax = 30 * time.Second
	wastedBackoffMax = 5 * time.Minute
	// shrinkRetryDelay is the delay after a failed full re-upload whose only purpose was to shrink the backup of a
	// compacted partition.
	shrinkRetryDelay = 6 * time.Hour
	// blameStoreEvery is the minimum time between two occasions on which a failed upload pauses all other uploads
	// until the store passes a check.
	blameStoreEvery = time.Minute
)

// uploadState is a leader's in-memory state for the uploads of one partition.
type uploadState struct {
	target   archive.UploadTarget
	isBusy   bool
	sent     int64          // sent counts the bytes that the running upload has sent to the store.
	pending  *pendingUpload // pending is the failed upload to resume, if any. It is set only while isBusy is false.
	shrinkAt time.Time
	// yield cancels the running upload for a restore point, and may be nil. See uploader.runYielding.
	yield      *context.CancelFunc
	hasYielded bool
	retryState
}

// retryState is the backoff state of a partition's uploads. It is zero unless the last upload failed.
type retryState struct {
	failure           *objects.Error
	since             time.Time // since is the time of the first consecutive failure.
	failedAt, retryAt time.Time
	// succeeded is true if the last upload finished without an error, even if the controller has not accepted its
	// manifest yet.
	succeeded bool
}

// fail records a failure and doubles the backoff, up to `limit`.
func (r *retryState) fail(why *objects.Error, now time.Time, limit time.Duration) {
	if r.failure == nil {
		r.since = now
	}
	pause := min(max(2*r.retryAt.Sub(r.failedAt), storeBackoffMin), limit)
	r.failure, r.failedAt, r.retryAt = why, now, now.Add(pause)
}

// noteWaiting records that the controller has not accepted the uploaded manifest yet. If the upload itself ended
// early with an error, that error is kept instead of `why`.
func (r *retryState) noteWaiting(why *objects.Error, now time.Time) {
	if r.failure == nil {
		r.since = now
	}
	if r.succeeded {
		r.failure = why
	}
}

// noteAccepted clears the retry state after the controller has accepted the manifest. If the upload ended early
// with an error, the error and the backoff are kept.
func (r *retryState) noteAccepted() {
	if r.succeeded {
		*r = retryState{}
	}
}

// isReported reports whether the status lists the partition as failing. Damage in the log or the archive is
// reported at once. Other failures are reported only if they persist, and not while the whole store is failing.
func (r retryState) isReported(now time.Time, storeFails bool) bool {
	if r.failure == nil {
		return false
	}
	isDamage := r.failure.Cause == archivecall.Unreadable || r.failure.Cause.IsDamage()
	return isDamage || !storeFails && r.failure.Cause != logChanged && now.Sub(r.since) >= archivecall.FailureGrace
}

func (r retryState) hangs() bool { return r.failure != nil && r.failure.Cause == objects.Hangs }

func (c uploadState) mayShrink(isQuiet bool, now time.Time) bool {
	return isQuiet && !now.Before(c.shrinkAt)
}

// reset clears the state of a partition that has nothing to upload. It keeps an upload target that differs from
// `met`, the target just reached, and the due time of a postponed shrinking upload.
func (c *uploadState) reset(met archive.UploadTarget, now time.Time) {
	if c.target == met {
		c.target = archive.UploadTarget{}
	}
	if !now.Before(c.shrinkAt) {
		c.shrinkAt = time.Time{}
	}
	c.retryState, c.hasYielded = retryState{}, false
}

// logChanged is the error cause for archivestore.ErrLogChanged. The status never shows this cause, because a
// restore point itself reports any records that it lacks as a result.
const logChanged objects.Cause = "overtaken"

// noteFailure classifies an upload error and sets the partition's backoff. `isStored` is true if the upload ended
// early but still stored a manifest.
func (u *uploader) noteFailure(ctx context.Context, d *pendingUpload, err error, isStored bool) {
	id, why := d.Next.ID, objects.ErrorOf(err)
	switch _, isOfLog := errors.AsType[archivestore.LogError](err); {
	case errors.Is(err, archivestore.ErrLogChanged):
		why = objects.Errorf(logChanged, "%v", err)
	case isOfLog:
		why = objects.Errorf(archivecall.Unreadable, "%v", err)
	case errors.Is(err, errNotReported):
		why = objects.Errorf(archivecall.Retriable, "%v", err)
	case errors.Is(err, archivestore.ErrEvictedLost):
		why = objects.Errorf(objects.Missing, "nothing is uploaded: %v", err)
	case archivestore.IsDamage(err) && d.Previous != nil:
		u.s.requestRepair(ctx, d.claim, d.Previous, err)
	case u.blamesStore(id):
		u.s.monitor.fail(ctx, err, true)
	}
	limit := uploadBackoffMax
	if !isStored && d.HasProgress() && !d.isResumable(err) && !d.Task.OnlyShrinks() {
		limit = wastedBackoffMax
	}
	u.change(id, func(c *uploadState) { c.fail(why, u.s.now(), limit) })
}

// blamesStore reports whether a failed upload should count as a store failure, which pauses all uploads. The result
// is false if another partition has succeeded since this partition began to fail. It is true at most once in
// blameStoreEvery, because one bad partition would otherwise pause the others again each time the store passed its
// check.
func (u *uploader) blamesStore(id kafka.TopicIDPartition) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	c, now := u.states[id], u.s.now()
	if c.failure != nil && u.workedAt.After(c.since) || !u.failedAt.IsZero() && now.Sub(u.failedAt) < blameStoreEvery {
		return false
	}
	u.failedAt = now
	return true
}

// orderRetries sorts failed partitions so that the one that has waited longest is retried first. Among partitions
// whose store calls hang, only one may run at a time, because each ties up a worker and a buffer.
func (u *uploader) orderRetries(ids []kafka.TopicIDPartition) []kafka.TopicIDPartition {
	u.mu.Lock()
	defer u.mu.Unlock()
	slices.SortStableFunc(ids, func(x, y kafka.TopicIDPartition) int { return u.states[x].failedAt.Compare(u.states[y].failedAt) })
	oneHangs := false
	for _, c := range u.states {
		oneHangs = oneHangs || c.isBusy && c.hangs()
	}
	return slices.DeleteFunc(ids, func(id kafka.TopicIDPartition) bool {
		waits := oneHangs && u.states[id].hangs()
		oneHangs = oneHangs || u.states[id].hangs()
		return waits
	})
}

// sawStoreFull reports whether the last upload of any partition failed because the store was full.
func (u *uploader) sawStoreFull() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, c := range u.states {
		if c.failure != nil && c.failure.Cause == objects.Full {
			return true
		}
	}
	return false
}
