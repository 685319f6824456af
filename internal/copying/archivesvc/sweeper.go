package archivesvc

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// firstSweepDelay is the longest time from a broker's start to its first sweep of expired objects. The usual
	// daily interval is too long, because a broker may never run for a whole day.
	firstSweepDelay = 10 * time.Minute
	// auditRetryDelay is the delay before an unfinished audit is retried. While the object store is full, deletion
	// attempts are also at most this far apart.
	auditRetryDelay = time.Minute
	// sweepAtOnce is how many partitions are swept on the basis of one listing of the restore points.
	sweepAtOnce = 200
)

// sweeper deletes the expired archive objects of the partitions that this broker leads. It also audits that their
// current objects exist.
type sweeper struct {
	s     *Service
	retry *deletionRetry
	// The fields up to `mu` are used only by the sweeper's goroutine.
	pass    auditPass
	beganAt time.Time
	delay   time.Duration // delay is the time from beganAt to the next pass, unless the sweep interval is shorter.
	// unaudited and unswept hold the partitions that remain to be audited and swept. horizon is the number of the
	// oldest retained restore point when unswept was last filled.
	unaudited, unswept []kafka.TopicIDPartition
	auditedAt          time.Time
	horizon            int64
	lingering          meta.PointID // lingering is the storage for sweepAttempt.seen, kept between attempts.

	mu      sync.Mutex
	failing []archivecall.PartitionError
}

// auditPass is one audit of all partitions that this broker leads.
type auditPass struct {
	s     *Service
	claim controller.Claim
}

func newSweeper(s *Service) *sweeper {
	return &sweeper{s: s, retry: &deletionRetry{s: s, kind: archivecall.OldObjects}}
}

// sweepEvery returns the interval between two sweeps of expired objects. It is a third of the backup history, but
// at least the backup interval and at most one day, which is the default.
func (s *Service) sweepEvery() time.Duration {
	settings := s.o.Broker.Settings().Archive
	return min(max(settings.History/3, settings.Interval), 24*time.Hour)
}

func (w *sweeper) poll(ctx context.Context) {
	image := w.s.o.Quorum.Image()
	if !ownsClaim(image, w.pass.claim) {
		w.reset(image)
		return
	}
	w.plan(image)
	if !w.s.mayDelete(w.pass.claim) {
		return
	}
	if len(w.unaudited) > 0 && w.s.now().Sub(w.auditedAt) >= min(auditRetryDelay, w.s.sweepEvery()) {
		w.audit(ctx)
	}
	switch {
	case !w.maySweep(image):
		w.unswept, w.horizon = nil, 0
		w.retry.reset()
	case len(w.unswept) > 0 && w.retry.isDue():
		w.sweep(ctx)
	}
}

func (w *sweeper) maySweep(image *meta.Image) bool {
	return image.Archive().Horizon != 0 && !w.s.keepsObjects(image)
}

func (w *sweeper) reset(image *meta.Image) {
	w.pass, w.beganAt, w.delay, w.unaudited, w.unswept, w.horizon = auditPass{s: w.s}, w.s.now(), firstSweepDelay, nil, nil, 0
	if image.Archive().IsOwned() {
		w.pass.claim = controller.ClaimOf(image.Archive())
	}
	w.retry.reset()
	w.setFailing(nil)
}

// plan starts a new audit and sweep when they are due. If the store is full, a sweep also starts as soon as more
// restore points have expired.
func (w *sweeper) plan(image *meta.Image) {
	since := w.s.now().Sub(w.beganAt)
	isDue := since >= min(w.delay, w.s.sweepEvery())
	if isDue {
		w.beganAt, w.delay = w.s.now(), 24*time.Hour
		w.unaudited, w.auditedAt = w.withLed(image, w.unaudited), time.Time{}
	}
	if horizon := image.Archive().Horizon; isDue || horizon != w.horizon && !w.s.keepsObjects(image) && w.s.isFull() {
		w.unswept, w.horizon = w.withLed(image, w.unswept), horizon
	}
}

// withLed appends to `left` the partitions that this broker leads, without duplicates. Partitions already in `left`
// stay at the front.
func (w *sweeper) withLed(image *meta.Image, left []kafka.TopicIDPartition) []kafka.TopicIDPartition {
	isLeft := make(map[kafka.TopicIDPartition]bool, len(left))
	for _, id := range left {
		isLeft[id] = true
	}
	w.s.eachLed(image, func(_ *meta.Topic, p meta.Partition) {
		if !isLeft[idOf(p)] {
			left = append(left, idOf(p))
		}
	})
	return left
}

func (w *sweeper) leads(id kafka.TopicIDPartition) bool {
	p, exists := w.s.o.Quorum.Image().Partition(id)
	return exists && p.Leader == w.s.o.Self
}

func (w *sweeper) audit(ctx context.Context) {
	c := sweepAttempt{s: w.s, claim: w.pass.claim, seen: &w.lingering}
	defer c.end()
	var failed []archivecall.PartitionError
	w.unaudited, _ = processAll(w.unaudited, nil, func(id kafka.TopicIDPartition) error { // Errors are collected in `failed`.
		if !w.leads(id) {
			return nil
		}
		pages := archivestore.Pages{}
		err := w.pass.audit(ctx, id, pages)
		if err == nil && len(pages) > 0 {
			w.sweepAudited(ctx, &c, id, pages)
		}
		if err != nil && ctx.Err() == nil && len(failed) < archivecall.ItemsMax {
			failed = append(failed, PartitionError(w.s.o.Quorum.Image(), id, objects.ErrorOf(fmt.Errorf("look for its objects: %w", err))))
		}
		return err
	})
	w.auditedAt = w.s.now()
	w.setFailing(failed)
}

// sweepAudited sweeps a partition ahead of its turn, while the pages that its audit has read are in memory. After a
// failure, the partition is left to `sweep`.
func (w *sweeper) sweepAudited(ctx context.Context, c *sweepAttempt, id kafka.TopicIDPartition, pages archivestore.Pages) {
	i := slices.Index(w.unswept, id)
	if i < 0 || !w.maySweep(w.s.o.Quorum.Image()) || !w.retry.isDue() {
		return
	}
	if err := w.sweepPartition(ctx, c, id, pages); err != nil {
		w.retry.setRemaining(len(w.unswept))
		w.retry.recordAttempt(ctx, err)
	} else if w.unswept = slices.Delete(w.unswept, i, i+1); len(w.unswept) == 0 {
		w.retry.reset()
	}
}

func (w *sweeper) setFailing(failing []archivecall.PartitionError) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failing = failing
}

func (w *sweeper) sweep(ctx context.Context) {
	c := sweepAttempt{s: w.s, claim: w.pass.claim, seen: &w.lingering}
	defer c.end()
	var err error
	w.unswept, err = processAll(w.unswept, w.retry, func(id kafka.TopicIDPartition) error {
		return w.sweepPartition(ctx, &c, id, archivestore.Pages{})
	})
	w.retry.recordAttempt(ctx, err)
}

func (w *sweeper) sweepPartition(ctx context.Context, c *sweepAttempt, id kafka.TopicIDPartition, pages archivestore.Pages) error {
	if !w.leads(id) {
		return nil
	}
	if err := c.renew(ctx); err != nil {
		return err
	}
	image := w.s.o.Quorum.Image()
	oldest, lingering := c.retained.Partitions(id)
	if m := image.Manifest(id); m != nil && w.s.o.Faults.Plants(w.s.o.Faults.SweepsByNewest) {
		oldest = archive.Partition{Version: m.Version, Manifest: archive.ObjectOf(m)}
	}
	served, err := servedManifests(image, id)
	if err == nil {
		c.sweep.Pages = pages
		err = c.sweep.Partition(ctx, id, oldest, append(lingering, served...)...)
		c.sweep.Pages = nil
	}
	if err != nil {
		return fmt.Errorf("%s-%d: %w", PartitionError(image, id, &objects.Error{}).Topic, id.Partition, err)
	}
	return nil
}

// servedManifests returns the manifest from which a partition's evicted records are read, if there is one. A sweep
// keeps all objects of that manifest, because a repair may have listed an object that the oldest restore point lacks.
func servedManifests(image *meta.Image, id kafka.TopicIDPartition) ([]archive.Partition, error) {
	if !image.Tier(id).MayHaveEvicted() {
		return nil, nil
	}
	manifest := archive.ObjectOf(image.EvictedManifest(id))
	if manifest.Name == "" {
		return nil, refuse("the partition has evicted records and no manifest, so all its objects are kept")
	}
	return []archive.Partition{{Manifest: manifest}}, nil
}

func (w *sweeper) fillStatus(work *archivecall.BrokerStatus) {
	w.mu.Lock()
	defer w.mu.Unlock()
	work.Failing = append(work.Failing, w.failing[:min(len(w.failing), archivecall.ItemsMax-len(work.Failing))]...)
}
