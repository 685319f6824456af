package broker

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/platform/clock"
	"holdfast/internal/replication/partition"
)

// startsPausePerPartition, times the number of open partitions, is the pause after each round of runStarts. Every
// change of the metadata starts a round, and each round visits all partitions.
const startsPausePerPartition = 50 * time.Microsecond

// runStarts keeps the log starts of the tiered partitions that this broker leads and their metadata records in step,
// until ctx ends.
func (b *Broker) runStarts(ctx context.Context) {
	b.workThrough(ctx, b.tiering.startsKick, func() (worked, waiting bool) {
		if image := b.newest.Load(); image == nil || image.TierCount() == 0 && !b.tiering.wasEnabled.Load() {
			return false, false
		}
		all := b.Partitions()
		defer b.pause(ctx, time.Duration(len(all))*startsPausePerPartition)
		led := slices.DeleteFunc(all, func(p *partition.Partition) bool { return !p.Tiered().IsOn() || !p.Offsets().Leading })
		b.checkContinuations(led)
		waiting = b.applyStarts(led)
		if err := b.raiseStarts(ctx, led); err != nil && ctx.Err() == nil {
			b.o.Log.Warn("cannot store the log start offsets of tiered partitions; their records are kept until the next attempt", "error",
				err)
			b.pause(ctx, time.Second)
			return false, true
		}
		return false, waiting
	})
}

// applyStarts deletes the local records below the starts in the metadata. It reports whether some are left.
func (b *Broker) applyStarts(led []*partition.Partition) (waiting bool) {
	for _, p := range led {
		again, err := p.Tiered().ApplyStart()
		b.sayUpkeep(p, partition.Upkeep{}, err)
		waiting = waiting || again
	}
	return waiting
}

// raiseStarts sends the controller the log starts that the partitions ask for. The resulting metadata starts the next
// round of runStarts.
func (b *Broker) raiseStarts(ctx context.Context, led []*partition.Partition) error {
	// A cluster that was recovered may have a log that was evicted further than its metadata says.
	isOwner := func() bool { return b.newest.Load().Archive().IsOwned() }
	asking := slices.DeleteFunc(slices.Clone(led), func(p *partition.Partition) bool { return !p.Tiered().HasRaise(isOwner()) })
	if len(asking) == 0 {
		return nil
	}
	err := b.Confirmer().AwaitCommitted(ctx)
	for some := range slices.Chunk(asking, controller.ArchiveStep) {
		var command controller.RaiseStarts
		for _, p := range some {
			if r, ok := p.Tiered().TakeRaise(isOwner()); ok { // Also after an error, so that no request grows old.
				command.Partitions = append(command.Partitions, controller.RaisedStart{ID: p.ID(), Epoch: r.Epoch, Start: r.Start})
			}
		}
		if err == nil && len(command.Partitions) > 0 {
			err = b.submitStarts(ctx, command)
		}
	}
	return err
}

func (b *Broker) submitStarts(ctx context.Context, command controller.RaiseStarts) error {
	ctx, cancel := clock.Within(ctx, b.o.Env.Clock, confirmTimeout)
	defer cancel()
	reply, err := b.o.Controller.Submit(ctx, command)
	if err != nil {
		return err
	}
	return b.AwaitApplied(ctx, reply.Offset)
}
