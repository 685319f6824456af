package broker

import (
	"context"
	"errors"
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
)

// MustMoveStart reports whether a replica must drop its records below Tier.Evictable before it leads. A log that ends
// below that offset would reuse offsets that the store has. A log that was forced to lead may have other records than the
// store above the recovery's cut, until a manifest of a later leader epoch proves that the log was changed.
//
// The answer depends only on the metadata and the log, so it is the same after a crash or in a later leader epoch. The
// pointers to metadata may be nil.
func MustMoveStart(l *log.Log, forced *meta.ForcedRecovery, tier *meta.Tier, m *meta.Manifest) bool {
	if tier == nil {
		return false
	}
	mayDiffer := forced.LostAt() > 0 && (m == nil || m.Epoch < forced.LostAt()) && forced.Cut < tier.Evictable &&
		(tier.MayHaveEvicted() || l.LastEpoch() < forced.LostAt()) // Once the log has led, a trim raises Evictable over its own records.
	return l.End() < tier.Evictable || mayDiffer && l.Start() < tier.Evictable
}

func mustMoveStart(p *partition.Partition, state meta.Partition, image *meta.Image) bool {
	return MustMoveStart(p.Log(), state.Forced, image.Tier(p.ID()), image.Manifest(p.ID()))
}

// MoveStart drops the records below Tier.Evictable from a replica without a role. All of them are saved first, because a
// leader that ran on a snapshot may have stored or trimmed others at their offsets.
func MoveStart(p *partition.Partition, dir *datadir.Dir, tier *meta.Tier) error {
	return p.Tiered().BeginAt(tier.Evictable, func() error { return dir.KeepBelow(p.Log(), tier.Evictable) })
}

// awaitsTierRecovery reports whether a replica that the metadata makes the leader has to stay without a role until
// runTierRecovery has changed its log.
func (b *Broker) awaitsTierRecovery(p *partition.Partition, state meta.Partition, image *meta.Image) bool {
	if state.Leader != b.o.Self || b.o.Faults.Plants(b.o.Faults.KeepsForcedLog) {
		return false
	}
	if !mustMoveStart(p, state, image) {
		return false
	}
	p.Resign()
	t := &b.tiering
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.recovering == nil {
		t.recovering = map[*partition.Partition]error{}
	}
	if _, known := t.recovering[p]; !known {
		t.recovering[p] = nil
		clock.Signal(t.recoveryKick)
	}
	return true
}

// checkContinuations has all roles assigned again if a leader's log does not continue the store's records. That happens
// when a restore attaches a history within a leader epoch.
func (b *Broker) checkContinuations(led []*partition.Partition) {
	for _, p := range led {
		image, state, ok := b.stateOf(p.ID())
		if !ok || state.Leader != b.o.Self || b.o.Faults.Plants(b.o.Faults.KeepsForcedLog) {
			continue
		}
		if mustMoveStart(p, state, image) {
			b.mu.Lock()
			b.mu.due.all = true
			b.mu.Unlock()
			b.poke()
			return
		}
	}
}

// runTierRecovery changes the logs that awaitsTierRecovery has found, until ctx ends. It has its own goroutine,
// because saving the dropped records can take minutes.
func (b *Broker) runTierRecovery(ctx context.Context) {
	t := &b.tiering
	b.workThrough(ctx, t.recoveryKick, func() (worked, waiting bool) {
		t.mu.Lock()
		list := slices.SortedFunc(maps.Keys(t.recovering), func(x, y *partition.Partition) int { return compareIDs(x.ID(), y.ID()) })
		t.mu.Unlock()
		for _, p := range list {
			if ctx.Err() == nil {
				waiting = !b.recoverTier(p) || waiting
			}
		}
		return false, waiting
	})
}

// recoverTier makes one attempt to change a replica's log, and reports whether the replica needs no further attempt.
func (b *Broker) recoverTier(p *partition.Partition) (isDone bool) {
	b.mu.Lock()
	image := b.mu.begun
	b.mu.Unlock()
	var err error
	if state, ok := image.Partition(p.ID()); ok && state.Leader == b.o.Self && mustMoveStart(p, state, image) {
		err = MoveStart(p, b.o.Dir, image.Tier(p.ID()))
	}
	if errors.Is(err, log.ErrClosed) { // The replica was removed or opened again.
		err = nil
	}
	t := &b.tiering
	t.mu.Lock()
	isFirstFailure := err != nil && t.recovering[p] == nil
	if err == nil {
		delete(t.recovering, p)
	} else {
		t.recovering[p] = err
	}
	t.mu.Unlock()
	if isFirstFailure {
		b.o.Log.Error("a tiered partition takes no requests, because its log cannot be made to continue the records in the store",
			"topic", p.Topic(), "partition", p.ID().Partition, "error", err)
	}
	if err != nil {
		return false
	}
	b.mu.Lock()
	b.againLocked([]kafka.TopicIDPartition{p.ID()})
	b.mu.Unlock()
	b.poke()
	return true
}

// FailedTierRecoveries returns the replicas that cannot lead, because their logs could not be made to continue the
// records in the store.
func (b *Broker) FailedTierRecoveries() map[*partition.Partition]error {
	t := &b.tiering
	t.mu.Lock()
	defer t.mu.Unlock()
	failed := maps.Clone(t.recovering)
	maps.DeleteFunc(failed, func(_ *partition.Partition, err error) bool { return err == nil })
	return failed
}
