package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
)

// A replica that is rebuilt from its leader first sets its old log directory aside. This "old copy" may hold the
// only intact copy of a record. It is deleted only after this broker has read every record from the other replicas,
// either by rejoining the ISR or by a read check, which fetches and validates the records without storing them.

// dropOldCopies deletes the set-aside log directories that are not needed any more. An old copy is normally deleted
// when its replica has rejoined the ISR. If the replica was removed or the disk is full, the old copy is deleted
// once every record has been read from the other replicas.
func (b *Broker) dropOldCopies() {
	full := b.o.Dir.Full()
	b.dropDamaged(func(id kafka.TopicIDPartition, renewed kafka.LeaderEpoch) bool {
		mayGo := func() bool { return !b.isKeptPermanently(id, renewed) }
		_, state, exists := b.stateOf(id)
		if !exists {
			return false
		}
		isInTheWay := !state.HasReplica(b.o.Self) || full && len(state.ISR) > 1
		// Call mayGo a second time, because the read check may have just finished and read past a loss that the
		// first call did not know of.
		return mayGo() && (state.InSync(b.o.Self) || isInTheWay && b.pollReadCheck(id) && mayGo())
	})
}

func (b *Broker) dropDamaged(done func(kafka.TopicIDPartition, kafka.LeaderEpoch) bool) {
	if err := b.o.Dir.DropDamaged(done); err != nil {
		b.o.Log.Warn("cannot delete a damaged log that was set aside; trying again", "error", err)
	}
}

// isKeptPermanently reports whether a set-aside log must stay because it may hold records that the partition has
// lost. The log of an unknown partition also stays, because the metadata may be older than the data.
func (b *Broker) isKeptPermanently(id kafka.TopicIDPartition, renewed kafka.LeaderEpoch) bool {
	image, state, exists := b.stateOf(id)
	return !exists || state.Forced != nil && state.Forced.LeaderEpoch > renewed || hasDeclaredLoss(image, id)
}

func hasDeclaredLoss(image *meta.Image, id kafka.TopicIDPartition) bool {
	return hasLoss(image, id, func(x *meta.Incident) bool { return x.Cause == meta.RecordsDeclaredLost })
}

// isStray reports whether a set-aside log counts as a stray directory. That is so if the partition has no replica
// on this broker, or if the log is kept permanently.
func (b *Broker) isStray(c datadir.OldCopy) bool {
	_, state, exists := b.stateOf(c.ID)
	return !exists || !state.HasReplica(b.o.Self) || b.isKeptPermanently(c.ID, c.Renewed)
}

// OldCopies returns the set-aside log directories that the last scan of the data directory found.
func (b *Broker) OldCopies() []datadir.OldCopy { return b.strays.Load().oldCopies }

// renewStorage is the partition.Storage of this broker. If the disk has no room to set a log aside for a rebuild,
// renewStorage discards the log only after every record has been read from the other replicas.
type renewStorage struct {
	*datadir.Dir
	b *Broker
}

// Renew implements partition.Storage.
func (r renewStorage) Renew(l *log.Log, epoch kafka.LeaderEpoch, inSync int) (truncate func() error, err error) {
	defer r.b.setAsideSince.Store(true)
	// The first attempt claims at most one other in-sync replica, so that Dir.Renew either keeps the old log or
	// fails.
	truncate, err = r.Dir.Renew(l, epoch, min(inSync, 1))
	if inSync <= 1 || !errors.Is(err, vfs.ErrNoSpace) {
		return truncate, err
	}
	if !r.b.pollReadCheck(kafka.TopicIDPartition{TopicID: l.Key().TopicID, Partition: l.Key().Partition}) {
		return nil, fmt.Errorf("%s has missed deleted keys and has to be copied anew, but its old copy cannot be set aside, and stays "+
			"until every record was read from the other replicas; free %d bytes if that lasts: %w", l.Dir(), l.Size(), vfs.ErrNoSpace)
	}
	return r.Dir.Renew(l, epoch, inSync)
}

// readChecks holds the running read checks. A read check verifies that every record of a partition can be read from
// other replicas, before a local old copy is deleted.
type readChecks struct {
	kick        chan struct{}
	mu          sync.Mutex
	byPartition map[kafka.TopicIDPartition]*readCheck
}

type readCheck struct {
	progress    RetainedReplica // used only by runReadChecks
	due         time.Time       // due is the time of the next attempt. Only runReadChecks uses it.
	requestedAt time.Time
	isDone      bool
	last        RetainedReplica // last is a copy of progress for health checks.
}

// pollReadCheck reports whether every record of the partition has been read from the other replicas, and starts
// that check if none is running. A finished check returns true only once. pollReadCheck never blocks.
func (b *Broker) pollReadCheck(id kafka.TopicIDPartition) bool {
	all := &b.readings
	all.mu.Lock()
	defer all.mu.Unlock()
	r := all.byPartition[id]
	if r == nil {
		r = &readCheck{progress: RetainedReplica{ID: id, Next: kafka.NoOffset, End: kafka.NoOffset}}
		all.byPartition[id] = r
		clock.Signal(all.kick)
	}
	r.requestedAt = b.o.Env.Clock.Now()
	if r.isDone {
		delete(all.byPartition, id)
	}
	return r.isDone
}

// runReadChecks reads partitions from other replicas so that old copies can be deleted, one step for each partition
// in turn, until ctx ends.
func (b *Broker) runReadChecks(ctx context.Context) {
	b.workThrough(ctx, b.readings.kick, func() (worked, waiting bool) {
		due, waiting := b.dueReadChecks()
		for _, r := range due {
			b.advanceReadCheck(ctx, r)
		}
		return len(due) > 0, waiting
	})
}

// dueReadChecks returns the read checks that can take a step now, and whether other checks are waiting. It drops
// checks whose result has not been polled for a long time.
func (b *Broker) dueReadChecks() (due []*readCheck, waiting bool) {
	all, now := &b.readings, b.o.Env.Clock.Now()
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, id := range slices.SortedFunc(maps.Keys(all.byPartition), compareIDs) {
		switch r := all.byPartition[id]; {
		case now.Sub(r.requestedAt)/3 > max(b.Settings().RetentionCheckInterval, time.Minute):
			delete(all.byPartition, id)
		case !r.isDone && !r.due.After(now):
			due = append(due, r)
		}
	}
	return due, len(all.byPartition) > len(due)
}

func (b *Broker) advanceReadCheck(ctx context.Context, r *readCheck) {
	p := &r.progress
	b.throttleReads(ctx, b.readStep(ctx, p))
	// Wait for current metadata, because the batches just read may be gaps that replace records declared lost a
	// moment ago.
	if p.isRead() {
		p.Err = b.Confirmer().AwaitCommitted(ctx)
	}
	b.readings.mu.Lock()
	defer b.readings.mu.Unlock()
	if p.Err != nil {
		r.due = b.o.Env.Clock.Now().Add(retainedRetry)
	}
	r.isDone = p.isRead() && p.Err == nil
	r.last = *p
}

// FailedReadChecks returns the partitions whose last read from the other replicas failed. Their set-aside logs are
// kept until the read succeeds.
func (b *Broker) FailedReadChecks() (list []RetainedReplica) {
	all := &b.readings
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, id := range slices.SortedFunc(maps.Keys(all.byPartition), compareIDs) {
		if last := all.byPartition[id].last; last.Err != nil {
			list = append(list, last)
		}
	}
	return list
}

// PermanentOldCopies returns the directories of the set-aside logs that only an operator may remove.
func (b *Broker) PermanentOldCopies() (dirs []string) {
	for _, c := range b.OldCopies() {
		if b.isKeptPermanently(c.ID, c.Renewed) {
			dirs = append(dirs, c.Dir)
		}
	}
	return dirs
}
