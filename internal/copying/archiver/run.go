package archiver

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// workers is how many partitions a broker uploads at once. At 30 ms for each of three calls, 10,000 take two minutes.
const workers = 8

// restEach is the least pause between two looks for uploads, for each partition: about a hundred times what the look takes.
const restEach = 100 * time.Microsecond

// Run makes backups until ctx ends. It does not wait for calls that hang in the store.
func (s *Service) Run(ctx context.Context) {
	defer s.readings.cancelParked()
	for s.o.Quorum.Image().Archive() == nil { // a cluster without backups has one look a second, and not five
		if !s.wait(ctx, clock.ToNext(s.o.Env.Clock, lookEvery), nil) {
			return
		}
	}
	var group sync.WaitGroup
	defer group.Wait()
	every := func(look func(context.Context), signal chan struct{}) {
		group.Go(func() {
			for ok := true; ok; ok = s.wait(ctx, lookEvery, signal) {
				look(ctx)
			}
		})
	}
	every(s.reach.probe, nil)
	group.Go(func() { s.uploader.run(ctx, &group) })
	every(s.uploader.offers.send, s.uploader.offers.kick)
	every(s.sweeper.look, nil)
	every(s.tidier.look, nil)
	every(s.checkers.ofNew.look, nil)
	every(s.checkers.ofOld.look, s.checkers.readBackEnded)
	every(s.expirer.look, nil)
	every(s.emptier.look, nil)
	every(s.keeper.look, s.keeper.kick)
}

// run looks at once when it is asked to, but each accepted manifest asks, and a look goes over all partitions.
func (u *uploader) run(ctx context.Context, group *sync.WaitGroup) {
	for ok := true; ok; {
		led := u.look(ctx, group)
		ok = u.s.wait(ctx, time.Duration(led)*restEach, nil) && u.s.wait(ctx, min(paced(lookEvery, led), pauseLast), u.kick)
	}
}

// start has a worker upload a partition, as soon as one is free.
func (u *uploader) start(ctx context.Context, group *sync.WaitGroup, id kafka.TopicIDPartition) {
	select {
	case u.workers <- struct{}{}:
	case <-ctx.Done():
		return
	}
	u.change(id, func(c *course) { c.isBusy = true })
	group.Go(func() {
		defer func() { <-u.workers }()
		u.upload(ctx, id)
	})
}

// start begins a reading that does not end with ctx.
func (all *readings) start(ctx context.Context, call archivecall.Call) *reading {
	ctx, cancel := context.WithCancel(objects.Impatient(context.WithoutCancel(ctx), readSilence))
	r := &reading{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		defer cancel()
		r.answer = all.s.read(ctx, call)
	}()
	return r
}

// untilRestore ends with errYielded once the restore with a number has begun. On a thin link, the reads that are under way would
// take minutes from it. An older controller sends 0: it would ask again at once.
func (r *reader) untilRestore(ctx context.Context, number int64) (context.Context, context.CancelFunc) {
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

// sideBySide calls do for each key, and returns when all are through.
func sideBySide[K comparable, V any](all map[K]V, do func(K, V)) {
	var group sync.WaitGroup
	for k, v := range all {
		group.Go(func() { do(k, v) })
	}
	group.Wait()
}
