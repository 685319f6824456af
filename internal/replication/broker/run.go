package broker

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/platform/clock"

	"golang.org/x/sync/errgroup"
)

// upkeepFirst is how soon after the start the first upkeep runs.
const upkeepFirst = 30 * time.Second

// retryEvery is how often logs are tried again that a full disk kept from
// opening.
const retryEvery = time.Second

// Run reconciles metadata and looks after the logs until ctx ends.
func (b *Broker) Run(ctx context.Context) {
	var group sync.WaitGroup
	group.Go(func() { b.assigner.run(ctx) })
	group.Go(func() { b.repairer.RunScrub(ctx) })
	group.Go(func() { b.runUpkeep(ctx) })
	group.Go(func() { b.runTicks(ctx) })
	group.Go(func() { b.runShedding(ctx) })
	group.Go(func() { b.runRetained(ctx) })
	group.Go(func() { b.runReadChecks(ctx) })
	group.Go(func() { b.runJoining(ctx) })
	if b.o.Controller != nil {
		group.Go(func() { b.runProposals(ctx) })
		group.Go(func() { b.stater.run(ctx) })
		group.Go(func() { b.runTailReports(ctx) })
		group.Go(func() { b.runStarts(ctx) })
		group.Go(func() { b.runTierRecovery(ctx) })
	}
	b.runReconcile(ctx)
	// Not deferred: a failed assertion has to end the process, and nobody waits for that.
	group.Wait()
	b.assigner.workers.Wait()
}

// run starts the assignments that become due, until ctx ends.
func (a *assigner) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.kick:
			a.advance(nil)
		}
	}
}

// startWorkerLocked starts a worker, unless one is about to look at the queue.
func (a *assigner) startWorkerLocked() {
	if !a.isStarting {
		a.isStarting = true
		a.workers.Go(a.work)
	}
}

// runReconcile makes the logs here what the metadata says, as it changes.
func (b *Broker) runReconcile(ctx context.Context) {
	retry := b.o.Env.Clock.NewTimer(retryEvery)
	defer retry.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-b.kick:
			b.reconcile(ctx)
		case <-retry.C():
			b.handOverFailed()
			b.retryOpens(ctx)
			retry.Reset(retryEvery)
		}
	}
}

// runUpkeep is the goroutine that looks after the logs. It waits for the disk, and a
// change of leaders must not wait for it.
func (b *Broker) runUpkeep(ctx context.Context) {
	wait := min(upkeepFirst, b.Settings().RetentionCheckInterval)
	for b.awaitUpkeep(ctx, wait) {
		b.upkeep(ctx)
		wait = b.Settings().RetentionCheckInterval
	}
}

// runTicks is the goroutine that has leaders look for replicas that lag.
func (b *Broker) runTicks(ctx context.Context) {
	for b.pause(ctx, b.tickEvery()) {
		b.tick()
	}
}

// runShedding is the goroutine that keeps the memory of producers within its bound. Upkeep is too rare for that, and waits for the disk.
func (b *Broker) runShedding(ctx context.Context) {
	for b.pause(ctx, shedEvery) {
		b.shedProducers(ctx)
	}
}

// runProposals is the goroutine that speaks with the controller for the partitions
// here: one command at a time, with all that has come meanwhile.
func (b *Broker) runProposals(ctx context.Context) {
	for ctx.Err() == nil {
		damage := b.tellDamage(ctx)
		b.leaveISRs(ctx)
		if b.sendProposals(ctx) || damage {
			b.pause(ctx, proposalPause)
			continue
		}
		select {
		case <-b.proposals.kick:
		case <-ctx.Done():
		}
	}
}

// workThrough repeats a round until it finds nothing to do. It looks again each second while something waits, and else at a kick.
func (b *Broker) workThrough(ctx context.Context, kick chan struct{}, round func() (worked, waiting bool)) {
	for ctx.Err() == nil {
		switch worked, waiting := round(); {
		case worked:
		case waiting:
			clock.Wait(ctx, b.o.Env.Clock, time.Second, kick)
		default:
			select {
			case <-kick:
			case <-ctx.Done():
			}
		}
	}
}

// pause waits. It is false when ctx has ended.
func (b *Broker) pause(ctx context.Context, d time.Duration) bool {
	return clock.Wait(ctx, b.o.Env.Clock, d, nil)
}

// run starts one opening on the group, which bounds how many run side by side.
func run(group *errgroup.Group, open func()) {
	group.Go(func() error {
		open()
		return nil
	})
}
