package archiver

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
)

// topicPurger runs on the active controller, and deletes the backups of topics that exist only in the store. After
// a failover the new controller continues the work, because the store lists only what remains.
type emptier struct {
	s     *Service
	retry *deletionRetry
	emptying
}

// purgeState is the topic purger's in-memory state for one ownership claim of the archive.
type emptying struct {
	claim    controller.Claim
	listedAt time.Time // listedAt is when the store's topics were last listed.
	// unlisted holds the topics whose partitions have not been listed yet. unemptied holds the partitions whose
	// objects remain to be deleted.
	unlisted  []kafka.TopicID
	unemptied []kafka.TopicIDPartition
	// left counts the remaining partitions of each queued topic. The value is unknownCount until the topic's
	// partitions are listed.
	left      map[kafka.TopicID]int
	lingering meta.PointID // lingering is the storage for sweepAttempt.seen, kept between attempts.
}

const unknown = -1

func newEmptier(s *Service) *emptier {
	return &emptier{s: s, retry: &deletionRetry{s: s, of: archivecall.PurgedTopics}}
}

func (e *emptier) poll(ctx context.Context) {
	image := e.s.o.Quorum.Image()
	if claim := e.s.controllerClaim(image); claim != e.claim || claim == (controller.Claim{}) || e.s.keepsObjects(image) {
		e.emptying = emptying{claim: claim}
		e.retry.forget()
		return
	}
	if !e.s.mayDelete(e.claim) || !e.retry.isDue() {
		return
	}
	e.takeUp(image)
	mustList := e.s.now().Sub(e.listedAt) >= e.s.sweepEvery()
	if !mustList && len(e.left) == 0 {
		return
	}
	a, err := e.s.o.Stores.Archive("", e.claim.Archive)
	if err != nil {
		e.retry.noteTry(ctx, err)
		return
	}
	if mustList {
		err = e.retire(ctx, a)
	}
	e.retry.noteTry(ctx, cmp.Or(err, e.list(ctx, a), e.empty(ctx), e.finish(ctx)))
}

// retire records in the metadata the topics that have objects in the store but do not exist in the cluster.
func (e *emptier) retire(ctx context.Context, a archive.Archive) error {
	found, err := a.Topics(ctx)
	if err != nil {
		return err
	}
	image := e.s.o.Quorum.Image()
	found = slices.DeleteFunc(found, func(id kafka.TopicID) bool { return image.TopicByID(id) != nil || image.IsRetired(id) })
	for some := range slices.Chunk(found, controller.ArchiveStep) {
		if err := e.s.submit(ctx, controller.RetireTopics{Claim: e.claim, Found: some}); err != nil {
			return err
		}
	}
	e.listedAt = e.s.now()
	return nil
}

// enqueueExpired queues for deletion the purged topics that no retained restore point contains.
func (e *emptier) takeUp(image *meta.Image) {
	if e.left == nil {
		e.left = map[kafka.TopicID]int{}
	}
	for r := range image.Retired() {
		hasExpired := r.Since <= image.Archive().Horizon || e.s.o.Faults.Plants(e.s.o.Faults.EmptiesEarly)
		if _, isTaken := e.left[r.ID]; hasExpired && !isTaken {
			e.left[r.ID], e.unlisted = unknown, append(e.unlisted, r.ID)
		}
	}
}

func (e *emptier) list(ctx context.Context, a archive.Archive) (err error) {
	e.unlisted, err = workOff(e.unlisted, nil, func(id kafka.TopicID) error {
		ids, err := a.Partitions(ctx, id)
		if err == nil {
			e.left[id], e.unemptied = len(ids), append(e.unemptied, ids...)
		}
		return err
	})
	return err
}

func (e *emptier) empty(ctx context.Context) (err error) {
	c := clearing{s: e.s, claim: e.claim, seen: &e.lingering}
	defer c.end()
	e.unemptied, err = workOff(e.unemptied, e.retry, func(id kafka.TopicIDPartition) error {
		if !e.s.isController() {
			return errNotNow
		}
		if err := c.renew(ctx); err != nil {
			return err
		}
		if c.kept.Lingers(id.TopicID) {
			return refuse("an expired point that is still in the store has the purged topic %s", catalog.TopicID(id.TopicID))
		}
		if err := c.sweep.Retired(ctx, id); err != nil {
			return fmt.Errorf("%s: %w", catalog.Dir(id), err)
		}
		e.left[id.TopicID]--
		return nil
	})
	return err
}

// finish removes from the metadata the purged topics whose objects have all been deleted.
func (e *emptier) finish(ctx context.Context) error {
	var emptied []kafka.TopicID
	for id, n := range e.left {
		if n == 0 {
			emptied = append(emptied, id)
		}
	}
	for some := range slices.Chunk(emptied, controller.ArchiveStep) {
		if err := e.s.submit(ctx, controller.RetireTopics{Claim: e.claim, Emptied: some}); err != nil {
			return err
		}
		for _, id := range some {
			e.s.o.Log.Info("removed the backup of a purged topic", "topic_id", id)
			delete(e.left, id)
		}
	}
	return nil
}
