package archivesvc

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
)

const (
	// scanDelay is how long a new leader waits before it scans for orphaned objects, so that the previous leader's
	// last write has reached the store.
	scanDelay = time.Minute
	// orphanListsMax limits the lists of orphaned objects that wait for deletion. Orphans beyond the limit are
	// found by a later scan, or are deleted when their manifest version expires.
	orphanListsMax = 20_000
)

// orphanCleaner deletes the objects that failed uploads have left in the partitions that this broker leads, without
// waiting for a restore point to expire. The local uploader reports its own orphans. The cleaner scans for other
// brokers' orphans in each new leader epoch, and then once per sweep interval.
type orphanCleaner struct {
	s     *Service
	retry *deletionRetry
	// idleUntil is the earliest time at which due scans are looked for again. Only the cleaner's goroutine uses it.
	idleUntil time.Time

	mu    sync.Mutex
	scans map[kafka.TopicIDPartition]orphanScan
	found []orphanList
}

// orphanScan holds the due time and the inputs of a partition's next scan for orphaned objects.
type orphanScan struct {
	claim controller.Claim
	epoch kafka.LeaderEpoch
	at    time.Time
	// suspect is the manifest version that orphaned objects may have, or 0. accepted is the manifest that the
	// controller accepted for that version; the metadata may have replaced it since.
	suspect  int64
	accepted *meta.Manifest
	offered  int64 // offered is a manifest version that was submitted but not accepted; see archive.UploadKnowledge.Offered.
}

type orphanList struct {
	archive.Orphans
	claim controller.Claim
}

func newOrphanCleaner(s *Service) *orphanCleaner {
	return &orphanCleaner{s: s, retry: &deletionRetry{s: s, kind: archivecall.OrphanedObjects},
		scans: map[kafka.TopicIDPartition]orphanScan{}}
}

// noteLeadership schedules a scan for orphaned objects if the leader epoch or the archive's ownership claim is new.
// It is called before each upload. An earlier leader may have left objects of the version that follows the manifest
// `m`.
func (t *orphanCleaner) noteLeadership(a *meta.Archive, id kafka.TopicIDPartition, epoch kafka.LeaderEpoch, m *meta.Manifest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if x, claim := t.scans[id], controller.ClaimOf(a); x.claim != claim || x.epoch != epoch {
		t.scans[id] = orphanScan{claim: claim, epoch: epoch, at: t.s.now().Add(scanDelay), suspect: a.NextVersion(m)}
	}
}

func (t *orphanCleaner) noteAccepted(m *meta.Manifest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if x := t.scans[m.ID]; x.suspect == m.Version {
		x.suspect, x.accepted = 0, m
		t.scans[m.ID] = x
	}
}

// noteRefused schedules a scan after the controller has refused the manifest `m`. The manifest's objects are kept
// until a manifest of that version is accepted, because an earlier submission of `m` may have got no reply and may
// still succeed.
func (t *orphanCleaner) noteRefused(claim controller.Claim, m meta.Manifest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.scans[m.ID] = orphanScan{claim: claim, epoch: m.Epoch, at: t.s.now().Add(scanDelay), suspect: m.Version, offered: m.Version}
}

// discard queues objects for deletion. This process must have written them, and no submitted manifest may list
// them.
func (t *orphanCleaner) discard(claim controller.Claim, id kafka.TopicIDPartition, names []string) {
	t.add(orphanList{archive.Orphans{ID: id, Names: names}, claim})
}

func (t *orphanCleaner) add(f orphanList) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(f.Names) > 0 && len(t.found) < orphanListsMax {
		t.found = append(t.found, f)
	}
}

func (t *orphanCleaner) poll(ctx context.Context) {
	image := t.s.o.Quorum.Image()
	due := t.due(image)
	if !image.Archive().IsOwned() {
		t.retry.reset()
		return
	}
	claim := controller.ClaimOf(image.Archive())
	if !t.s.mayDelete(claim) {
		return
	}
	for _, id := range due {
		a, err := t.s.o.Stores.Archive("", claim.Archive)
		if err == nil {
			err = t.scan(ctx, a, claim, id)
		}
		if err != nil { // Retry later without reporting the error. The sweeper lists the same directory, and reports it.
			t.change(id, func(x *orphanScan) { x.at = t.s.now().Add(firstSweepDelay) })
		}
		if !t.s.mayDelete(claim) {
			return
		}
	}
	if t.s.keepsObjects(image) {
		t.retry.reset()
	} else if t.retry.isDue() {
		t.delete(ctx, claim)
	}
}

// due drops the state of partitions that this broker does not lead any more, and returns a batch of partitions
// whose orphan scan is due.
func (t *orphanCleaner) due(image *meta.Image) (ids []kafka.TopicIDPartition) {
	now := t.s.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.found = slices.DeleteFunc(t.found, func(f orphanList) bool { return !ownsClaim(image, f.claim) })
	if now.Before(t.idleUntil) {
		return nil
	}
	for id, x := range t.scans {
		if now.Before(x.at) {
			continue
		}
		if p, exists := image.Partition(id); !exists || p.LeaderEpoch != x.epoch || !ownsClaim(image, x.claim) {
			delete(t.scans, id)
		} else if len(ids) < sweepAtOnce {
			ids = append(ids, id)
		}
	}
	if len(ids) < sweepAtOnce {
		t.idleUntil = now.Add(scaledPause(pollInterval, len(t.scans)) - pollInterval)
	}
	return ids
}

func (t *orphanCleaner) change(id kafka.TopicIDPartition, do func(*orphanScan)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.scans[id]
	do(&x)
	t.scans[id] = x
}

// scan finds the orphaned objects of one partition, and queues them for deletion. archive.UploadKnowledge requires
// this order of reads: the directory listing, then this process's uploads, then the metadata.
func (t *orphanCleaner) scan(ctx context.Context, a archivestore.Archive, claim controller.Claim, id kafka.TopicIDPartition) error {
	names, err := a.NamesOf(ctx, id)
	if err != nil {
		return err
	}
	own, isKnown := t.s.uploader.pendingObjects(id)
	var was orphanScan
	t.change(id, func(x *orphanScan) { was = *x })
	image := t.s.o.Quorum.Image()
	x := archive.UploadKnowledge{ID: id, Epoch: was.epoch, Accepted: cmp.Or(was.accepted, image.Manifest(id)), Own: own, IsBusy: !isKnown,
		Offered: was.offered}
	if !ownsClaim(image, claim) || was.claim != claim {
		return errNotNow
	}
	if x.Accepted != nil {
		x.Listed, err = a.NamesOfVersion(ctx, x.Accepted)
	}
	if archivestore.IsDamage(err) { // The manifest is damaged, or has expired together with its orphans.
		x.Accepted = nil
	} else if err != nil {
		return err
	}
	// Fetch fresh metadata only if there are candidates. Most partitions have none, and then cost the controller
	// nothing.
	if len(x.Orphans(names, image).Names) > 0 {
		if image, err = t.s.current(ctx); err != nil || !ownsClaim(image, claim) {
			return errNotNow
		}
		t.add(orphanList{x.Orphans(names, image), claim})
	}
	t.change(id, func(now *orphanScan) { t.scheduleNextScan(now, was, x.KnowsNext(image)) })
	return nil
}

// scheduleNextScan schedules the next scan for orphaned objects, unless the state `x` has changed from `was`, its
// value when this scan began. If this scan could not decide on the suspect version (`knewNext` is false), the next
// scan comes soon.
func (t *orphanCleaner) scheduleNextScan(x *orphanScan, was orphanScan, knewNext bool) {
	switch {
	case *x != was:
	case x.suspect != 0 && !knewNext:
		x.at = t.s.now().Add(scanDelay)
	default:
		x.at, x.suspect, x.accepted = t.s.now().Add(max(t.s.sweepEvery(), scanDelay)), 0, nil
	}
}

// take removes and returns a batch of the queued orphan lists that are safe to delete.
func (t *orphanCleaner) take() (ready []orphanList) {
	t.mu.Lock()
	isEmpty := len(t.found) == 0
	t.mu.Unlock()
	if isEmpty {
		return nil
	}
	newest, isFull := int64(0), t.s.isFull()
	if p := newestStored(t.s.o.Quorum.Image()); p != nil {
		newest = p.ID.Number
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.found = slices.DeleteFunc(t.found, func(f orphanList) bool {
		goes := len(ready) < sweepAtOnce && f.MayDelete(newest, isFull)
		if goes {
			ready = append(ready, f)
		}
		return goes
	})
	return ready
}

// delete deletes a batch of queued orphaned objects. Lists that fail move to the end of the queue, so that they do
// not block others.
func (t *orphanCleaner) delete(ctx context.Context, claim controller.Claim) {
	ready := t.take()
	if len(ready) == 0 {
		t.retry.reset()
		return
	}
	l, err := t.s.permitObjects(ctx, claim)
	if err == nil {
		ready, err = processAll(ready, t.retry, func(f orphanList) error {
			return l.DeleteOrphans(ctx, f.WithoutRebuilt(t.s.o.Quorum.Image()))
		})
		t.s.deleted.Add(l.Deleted)
	}
	for _, f := range ready {
		t.add(f)
	}
	t.retry.setRemaining(len(ready))
	t.retry.recordAttempt(ctx, err)
}
