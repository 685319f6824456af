package archivesvc

import (
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/objects"
)

// tombstoneHoldMax is how long a stalled upload keeps compaction from removing tombstones in its log. If a
// tombstone is removed afterwards, the upload has to start over.
const tombstoneHoldMax = time.Hour

// pendingUpload is an upload whose manifest has not been submitted to the controller. It is kept across failures,
// so that no chunk is uploaded twice. A worker owns it while the partition is busy, and the uploader owns it
// otherwise.
type pendingUpload struct {
	*archivestore.Upload
	claim       controller.Claim
	storedAt    time.Time // storedAt is when the last chunk was stored.
	releaseHold func()    // releaseHold lets compaction remove tombstones again. It is nil if no tombstones are held.
}

// resumeOrStart returns the partition's failed upload if that can be resumed, and otherwise a new upload. It
// returns nil if there is nothing to upload.
func (u *uploader) resumeOrStart(id kafka.TopicIDPartition) (d *pendingUpload) {
	u.change(id, func(c *uploadState) { d, c.pending = c.pending, nil })
	if d != nil && u.isCurrent(d) {
		return d
	}
	u.abandon(d)
	x, claim := u.prepare(id)
	if x == nil {
		return nil
	}
	return &pendingUpload{Upload: x, claim: claim}
}

// isCurrent reports whether the controller would still accept the upload's manifest: the archive's owner, the
// leader epoch and the previous manifest are unchanged.
func (u *uploader) isCurrent(d *pendingUpload) bool {
	image := u.s.o.Quorum.Image()
	state, exists := image.Partition(d.Next.ID)
	if !exists || !ownsClaim(image, d.claim) {
		return false
	}
	x, leads := u.s.viewOf(image, state)
	return leads && x.replica == d.Replica && x.log.Epoch == d.Next.Epoch && !x.log.Excluded && isSame(x.manifest, d.Previous)
}

func isSame(x, y *meta.Manifest) bool { return x == y || x != nil && y != nil && *x == *y }

// endsAttempt reports whether retrying after `err` is unlikely to help. In that case the upload should end with a
// manifest of the chunks stored so far.
func endsAttempt(err error) bool {
	_, isOfLog := errors.AsType[archivestore.LogError](err)
	return isOfLog || errors.Is(err, archivestore.ErrLogChanged) || objects.CauseOf(err) == objects.Full
}

// isResumable reports whether the upload is kept for a retry after `err`. It is dropped if the store is full, to
// free the space. An upload that only shrinks the backup is also dropped after a log read error, because new
// records would otherwise wait behind the damaged old ones.
func (d *pendingUpload) isResumable(err error) bool {
	if _, isOfLog := errors.AsType[archivestore.LogError](err); isOfLog {
		return d.HasProgress() && !d.Task.OnlyShrinks()
	}
	return d.HasProgress() && !endsAttempt(err)
}

// keepOrAbandon marks the partition as not busy after a failed upload, and either keeps the upload for a retry or
// discards it.
func (u *uploader) keepOrAbandon(d *pendingUpload, err error) {
	id := d.Next.ID
	if d.isResumable(err) {
		u.change(id, func(c *uploadState) { c.isBusy, c.pending = false, d })
		return
	}
	u.abandon(d)
	if d.Task.OnlyShrinks() && endsAttempt(err) && !errors.Is(err, archivestore.ErrLogChanged) {
		u.s.o.Log.Warn("the backup of a compacted partition keeps values that were replaced, and is uploaded anew later",
			"topic_id", id.TopicID, "partition", id.Partition, "after", shrinkRetryDelay, "error", err)
		u.change(id, func(c *uploadState) { c.shrinkAt = u.s.now().Add(shrinkRetryDelay) })
	}
	u.change(id, func(c *uploadState) { c.isBusy = false })
}

// abandon discards an upload, and queues its stored objects for deletion. `d` may be nil.
func (u *uploader) abandon(d *pendingUpload) {
	if d != nil {
		d.endHold()
		u.s.orphans.discard(d.claim, d.Next.ID, d.Names)
	}
}

// pendingObjects returns the partition's stored objects that this process may still put into a manifest. `isKnown`
// is false while an upload of the partition is running.
func (u *uploader) pendingObjects(id kafka.TopicIDPartition) (names []string, isKnown bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	c := u.states[id]
	if !c.isBusy && c.pending != nil {
		names = slices.Clone(c.pending.Names)
	}
	return names, !c.isBusy
}

func (d *pendingUpload) holdTombstones(clean func(*partition.Partition)) {
	replica := d.Replica.(*partition.Partition)
	if d.releaseHold != nil || !replica.Config().Compact {
		return
	}
	end := replica.PinTombstones()
	d.releaseHold = func() {
		end()
		clean(replica)
	}
}

// expireHold lets compaction remove tombstones again if the upload has stored nothing for tombstoneHoldMax. `d` may
// be nil.
func (d *pendingUpload) expireHold(now time.Time) {
	if d != nil && now.Sub(d.storedAt) > tombstoneHoldMax {
		d.endHold()
	}
}

func (d *pendingUpload) endHold() {
	if d.releaseHold != nil {
		d.releaseHold()
		d.releaseHold = nil
	}
}
