package archiver

import (
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/objects"
)

// spareFor is how long an upload that stands still keeps the tombstones of its log. Once one has gone, it has to begin again.
const spareFor = time.Hour

// draft is an upload whose manifest was never offered. It outlasts failures, so that no chunk is stored twice. It belongs to the
// worker while its partition is busy, and otherwise to the uploader.
type draft struct {
	*archive.Upload
	claim    controller.Claim
	storedAt time.Time // its last chunk
	unspare  func()    // nil: it keeps no tombstones
}

// takeDraft returns the upload that has failed if it can go on, and otherwise a new one. It is nil where there is nothing to do now.
func (u *uploader) takeDraft(id kafka.TopicIDPartition) (d *draft) {
	u.change(id, func(c *course) { d, c.draft = c.draft, nil })
	if d != nil && u.isCurrent(d) {
		return d
	}
	u.abandon(d)
	x, claim := u.prepare(id)
	if x == nil {
		return nil
	}
	return &draft{Upload: x, claim: claim}
}

// isCurrent reports whether the controller would accept the manifest of a draft.
func (u *uploader) isCurrent(d *draft) bool {
	image := u.s.o.Quorum.Image()
	state, exists := image.Partition(d.Next.ID)
	if !exists || !isOf(image, d.claim) {
		return false
	}
	x, leads := u.s.see(image, state)
	return leads && x.replica == d.Replica && x.log.Epoch == d.Next.Epoch && !x.log.Excluded && isSame(x.manifest, d.Previous)
}

func isSame(x, y *meta.Manifest) bool { return x == y || x != nil && y != nil && *x == *y }

// endsAttempt reports whether trying again is unlikely to help, so that a manifest should list what is stored.
func endsAttempt(err error) bool {
	_, isOfLog := errors.AsType[archive.LogError](err)
	return isOfLog || errors.Is(err, archive.ErrOvertaken) || objects.CauseOf(err) == objects.Full
}

// survives reports whether a draft is kept after a failure. A full store needs its room. And an upload that only shrinks the
// backup must not wait for damage in old records, because new ones would wait behind it.
func (d *draft) survives(err error) bool {
	if _, isOfLog := errors.AsType[archive.LogError](err); isOfLog {
		return d.HasProgress() && !d.Task.OnlyShrinks()
	}
	return d.HasProgress() && !endsAttempt(err)
}

// keepOrAbandon frees a partition whose upload has failed.
func (u *uploader) keepOrAbandon(d *draft, err error) {
	id := d.Next.ID
	if d.survives(err) {
		u.change(id, func(c *course) { c.isBusy, c.draft = false, d })
		return
	}
	u.abandon(d)
	if d.Task.OnlyShrinks() && endsAttempt(err) && !errors.Is(err, archive.ErrOvertaken) {
		u.s.o.Log.Warn("the backup of a compacted partition keeps values that were replaced, and is uploaded anew later",
			"topic_id", id.TopicID, "partition", id.Partition, "after", shrinkAgain, "error", err)
		u.change(id, func(c *course) { c.shrinkAt = u.s.now().Add(shrinkAgain) })
	}
	u.change(id, func(c *course) { c.isBusy = false })
}

// abandon has the objects of a draft deleted. d may be nil.
func (u *uploader) abandon(d *draft) {
	if d != nil {
		d.endSparing()
		u.s.tidier.discard(d.claim, d.Next.ID, d.Names)
	}
}

// own names the objects of a partition that this process may still offer. While it is busy they are not known.
func (u *uploader) own(id kafka.TopicIDPartition) (names []string, isKnown bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	c := u.courses[id]
	if !c.isBusy && c.draft != nil {
		names = slices.Clone(c.draft.Names)
	}
	return names, !c.isBusy
}

func (d *draft) spareTombstones(clean func(*partition.Partition)) {
	replica := d.Replica.(*partition.Partition)
	if d.unspare != nil || !replica.Config().Compact {
		return
	}
	end := replica.SpareTombstones()
	d.unspare = func() {
		end()
		clean(replica)
	}
}

// limitSparing takes nil, too.
func (d *draft) limitSparing(now time.Time) {
	if d != nil && now.Sub(d.storedAt) > spareFor {
		d.endSparing()
	}
}

func (d *draft) endSparing() {
	if d.unspare != nil {
		d.unspare()
		d.unspare = nil
	}
}
