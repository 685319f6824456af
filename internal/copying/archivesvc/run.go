package archivesvc

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// workers is how many partitions a broker uploads in parallel. With three store calls of 30 ms for each partition,
// 10,000 partitions take two minutes.
const workers = 8

// pausePerPartition, times the number of led partitions, is the minimum pause between two scans for due uploads. It
// is about a hundred times the cost of scanning one partition.
const pausePerPartition = 100 * time.Microsecond

// Run runs all backup tasks until ctx ends. It returns without waiting for store calls that hang.
func (s *Service) Run(ctx context.Context) {
	defer s.reads.cancelParked()
	// Until the cluster has an archive, run only this one poll per second, and start none of the loops.
	for s.o.Quorum.Image().Archive() == nil {
		s.endTiers(ctx)   // A restored topic can be tiered in a cluster without an archive.
		s.tiers.poll(ctx) // A cluster without an archive may have attached topics.
		if !s.wait(ctx, clock.ToNext(s.o.Env.Clock, pollInterval), nil) {
			return
		}
	}
	var group sync.WaitGroup
	defer group.Wait()
	every := func(poll func(context.Context), signal chan struct{}) {
		group.Go(func() {
			for ok := true; ok; ok = s.wait(ctx, pollInterval, signal) {
				poll(ctx)
			}
		})
	}
	every(s.monitor.probe, nil)
	every(s.pollLifecycle, nil)
	group.Go(func() { s.uploader.run(ctx, &group) })
	every(s.uploader.manifests.send, s.uploader.manifests.kick)
	every(s.uploader.sampleBacklog, nil)
	every(s.renewals.poll, s.renewals.kick)
	every(s.sweeper.poll, nil)
	every(s.orphans.poll, nil)
	every(s.checkers.readBack.poll, nil)
	every(s.checkers.scrub.poll, s.checkers.readBackEnded)
	every(s.endTiers, nil)
	every(s.expirer.poll, nil)
	every(s.purger.poll, nil)
	every(s.retention.poll, nil)
	every(s.tiers.poll, nil)
	every(s.noteHazard, nil)
	every(s.scheduler.poll, s.scheduler.kick)
}

// run scans for due uploads periodically and when signalled. It always pauses between scans, because every accepted
// manifest sends a signal and each scan visits all partitions.
func (u *uploader) run(ctx context.Context, group *sync.WaitGroup) {
	for ok := true; ok; {
		led := u.poll(ctx, group)
		ok = u.s.wait(ctx, time.Duration(led)*pausePerPartition, nil) &&
			u.s.wait(ctx, min(scaledPause(pollInterval, led), uploadBackoffMax), u.kick)
	}
}

// start waits for a free worker, and then uploads the partition in a new goroutine.
func (u *uploader) start(ctx context.Context, group *sync.WaitGroup, id kafka.TopicIDPartition) {
	select {
	case u.workers <- struct{}{}:
	case <-ctx.Done():
		return
	}
	u.change(id, func(c *uploadState) { c.isBusy = true })
	group.Go(func() {
		defer func() { <-u.workers }()
		u.upload(ctx, id)
	})
}

// start runs a read-only call in a new goroutine, which continues after ctx is cancelled.
func (all *backgroundReads) start(ctx context.Context, call archivecall.Call) *backgroundRead {
	ctx, cancel := context.WithCancel(objects.WithIdleTimeout(context.WithoutCancel(ctx), readSilence))
	r := &backgroundRead{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		defer cancel()
		r.reply = all.s.read(ctx, call)
	}()
	return r
}

// untilRestore returns a context that is cancelled with errYielded once the restore `number` has begun. On a slow
// network, reads in flight would otherwise delay the restore by minutes. A `number` of 0 never cancels.
func (r *throttledReader) untilRestore(ctx context.Context, number int64) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for number != 0 && r.s.wait(ctx, yieldWithin, nil) {
			if nextRestore(r.s.o.Quorum.Image()) > number {
				cancel(errYielded)
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}
