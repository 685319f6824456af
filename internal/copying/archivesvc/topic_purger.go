package archivesvc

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
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
)

// topicPurger runs on the active controller, and deletes the backups of topics that exist only in the store. After
// a failover the new controller continues the work, because the store lists only what remains.
type topicPurger struct {
	s     *Service
	retry *deletionRetry
	purgeState
}

// purgeState is the topic purger's in-memory state for one ownership claim of the archive.
type purgeState struct {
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

const unknownCount = -1

func newTopicPurger(s *Service) *topicPurger {
	return &topicPurger{s: s, retry: &deletionRetry{s: s, kind: archivecall.PurgedTopics}}
}

func (e *topicPurger) poll(ctx context.Context) {
	image := e.s.o.Quorum.Image()
	if claim := e.s.controllerClaim(image); claim != e.claim || claim == (controller.Claim{}) || e.s.keepsObjects(image) {
		e.purgeState = purgeState{claim: claim}
		e.retry.reset()
		return
	}
	if !e.s.mayDelete(e.claim) || !e.retry.isDue() {
		return
	}
	e.enqueueExpired(image)
	mustList := e.s.now().Sub(e.listedAt) >= e.s.sweepEvery()
	if !mustList && len(e.left) == 0 {
		return
	}
	a, err := e.s.o.Stores.Archive("", e.claim.Archive)
	if err != nil {
		e.retry.recordAttempt(ctx, err)
		return
	}
	if mustList {
		err = e.retire(ctx, a)
	}
	e.retry.recordAttempt(ctx, cmp.Or(err, e.list(ctx, a), e.empty(ctx), e.finish(ctx)))
}

// retire records in the metadata the topics that have objects in the store but do not exist in the cluster.
func (e *topicPurger) retire(ctx context.Context, a archivestore.Archive) error {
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
func (e *topicPurger) enqueueExpired(image *meta.Image) {
	if e.left == nil {
		e.left = map[kafka.TopicID]int{}
	}
	for r := range image.Retired() {
		hasExpired := r.Since <= image.Archive().Horizon || e.s.o.Faults.Plants(e.s.o.Faults.EmptiesEarly)
		if _, isTaken := e.left[r.ID]; hasExpired && !isTaken {
			e.left[r.ID], e.unlisted = unknownCount, append(e.unlisted, r.ID)
		}
	}
}

func (e *topicPurger) list(ctx context.Context, a archivestore.Archive) (err error) {
	e.unlisted, err = processAll(e.unlisted, nil, func(id kafka.TopicID) error {
		ids, err := a.Partitions(ctx, id)
		if err == nil {
			e.left[id], e.unemptied = len(ids), append(e.unemptied, ids...)
		}
		return err
	})
	return err
}

func (e *topicPurger) empty(ctx context.Context) (err error) {
	c := sweepAttempt{s: e.s, claim: e.claim, seen: &e.lingering}
	defer c.end()
	e.unemptied, err = processAll(e.unemptied, e.retry, func(id kafka.TopicIDPartition) error {
		if !e.s.isController() {
			return errNotNow
		}
		if err := c.renew(ctx); err != nil {
			return err
		}
		if c.retained.ExpiredHasTopic(id.TopicID) {
			return refuse("an expired point that is still in the store has the purged topic %s", archive.TopicID(id.TopicID))
		}
		if err := c.sweep.Retired(ctx, id); err != nil {
			return fmt.Errorf("%s: %w", archive.Dir(id), err)
		}
		e.left[id.TopicID]--
		return nil
	})
	return err
}

// finish removes from the metadata the purged topics whose objects have all been deleted.
func (e *topicPurger) finish(ctx context.Context) error {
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
