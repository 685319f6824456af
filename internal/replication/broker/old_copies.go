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

// A replica that is made anew sets its old copy aside. Like a spare, that may have the only good copy of a record. It goes when
// this broker has read every record from the others: by being in sync again, or else as it does for a spare.

// dropAside deletes the old copies that may go. Without a replica here, or on a full disk, there is no new copy to wait for.
func (b *Broker) dropAside() {
	full := b.o.Dir.Full()
	b.dropDamaged(func(id kafka.TopicIDPartition, renewed kafka.LeaderEpoch) bool {
		mayGo := func() bool { return !b.isKeptForGood(id, renewed) }
		_, state, _ := b.stateOf(id)
		isInTheWay := !state.HasReplica(b.o.Self) || full && len(state.ISR) > 1
		// The reading may have ended just now, with gaps that the first look did not know of.
		return mayGo() && (state.InSync(b.o.Self) || isInTheWay && b.haveOthersAll(id) && mayGo())
	})
}

func (b *Broker) dropDamaged(done func(kafka.TopicIDPartition, kafka.LeaderEpoch) bool) {
	if err := b.o.Dir.DropDamaged(done); err != nil {
		b.o.Log.Warn("cannot delete a damaged log that was set aside; trying again", "error", err)
	}
}

// isKeptForGood reports whether an old copy may hold what the partition has given up. Where nobody knows its topic, the metadata
// may be older than the data.
func (b *Broker) isKeptForGood(id kafka.TopicIDPartition, renewed kafka.LeaderEpoch) bool {
	image, state, exists := b.stateOf(id)
	return !exists || state.Forced != nil && state.Forced.LeaderEpoch > renewed || hasGivenUp(image, id)
}

func hasGivenUp(image *meta.Image, id kafka.TopicIDPartition) bool {
	return hasLoss(image, id, func(x *meta.Incident) bool { return x.Cause == meta.RecordsGivenUp })
}

// isStray reports whether no new copy here will make an old one needless.
func (b *Broker) isStray(c datadir.OldCopy) bool {
	_, state, _ := b.stateOf(c.ID)
	return !state.HasReplica(b.o.Self) || b.isKeptForGood(c.ID, c.Renewed)
}

// OldCopies are those of the last look.
func (b *Broker) OldCopies() []datadir.OldCopy { return b.strays.Load().oldCopies }

// renewing is the storage of partitions. It lets a log that there is no room to set aside go only as an old copy would.
type renewing struct {
	*datadir.Dir
	b *Broker
}

// Renew implements partition.Storage.
func (r renewing) Renew(l *log.Log, epoch kafka.LeaderEpoch, inSync int) (cut func() error, err error) {
	defer r.b.setAsideSince.Store(true)
	cut, err = r.Dir.Renew(l, epoch, min(inSync, 1)) // beside one replica it keeps the old copy, or fails
	if inSync <= 1 || !errors.Is(err, vfs.ErrNoSpace) {
		return cut, err
	}
	if !r.b.haveOthersAll(kafka.TopicIDPartition{TopicID: l.Key().TopicID, Partition: l.Key().Partition}) {
		return nil, fmt.Errorf("%s has missed deleted keys and has to be copied anew, but its old copy cannot be set aside, and stays "+
			"until every record was read from the other replicas; free %d bytes if that lasts: %w", l.Dir(), l.Size(), vfs.ErrNoSpace)
	}
	return r.Dir.Renew(l, epoch, inSync)
}

// readings are those of other replicas, for old copies.
type readings struct {
	kick chan struct{}
	mu   sync.Mutex
	of   map[kafka.TopicIDPartition]*reading
}

type reading struct {
	progress Spare     // of runReadings
	due      time.Time // likewise
	asked    time.Time
	isDone   bool
	last     Spare // progress, for health
}

// haveOthersAll has a partition read from the other replicas, and is true once when that has ended. It never waits.
func (b *Broker) haveOthersAll(id kafka.TopicIDPartition) bool {
	all := &b.readings
	all.mu.Lock()
	defer all.mu.Unlock()
	r := all.of[id]
	if r == nil {
		r = &reading{progress: Spare{ID: id, Next: kafka.NoOffset, End: kafka.NoOffset}}
		all.of[id] = r
		clock.Signal(all.kick)
	}
	r.asked = b.o.Env.Clock.Now()
	if r.isDone {
		delete(all.of, id)
	}
	return r.isDone
}

// runReadings is the goroutine that reads, a little for each in turn.
func (b *Broker) runReadings(ctx context.Context) {
	b.workThrough(ctx, b.readings.kick, func() (worked, waiting bool) {
		due, waiting := b.dueReadings()
		for _, r := range due {
			b.advanceReading(ctx, r)
		}
		return len(due) > 0, waiting
	})
}

// dueReadings forgets those that the upkeep has stopped asking for.
func (b *Broker) dueReadings() (due []*reading, waiting bool) {
	all, now := &b.readings, b.o.Env.Clock.Now()
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, id := range slices.SortedFunc(maps.Keys(all.of), compareIDs) {
		switch r := all.of[id]; {
		case now.Sub(r.asked)/3 > max(b.Settings().RetentionCheckInterval, time.Minute):
			delete(all.of, id)
		case !r.isDone && !r.due.After(now):
			due = append(due, r)
		}
	}
	return due, len(all.of) > len(due)
}

func (b *Broker) advanceReading(ctx context.Context, r *reading) {
	p := &r.progress
	b.paceSpares(ctx, b.readForSpare(ctx, p))
	if p.isRead() { // what was read may stand in the place of records that were given up a moment ago
		p.Err = b.Confirmer().AwaitCommitted(ctx)
	}
	b.readings.mu.Lock()
	defer b.readings.mu.Unlock()
	if p.Err != nil {
		r.due = b.o.Env.Clock.Now().Add(spareRetry)
	}
	r.isDone = p.isRead() && p.Err == nil
	r.last = *p
}

// FailedReadings are those whose last attempt has failed. Their old copies stay meanwhile.
func (b *Broker) FailedReadings() (list []Spare) {
	all := &b.readings
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, id := range slices.SortedFunc(maps.Keys(all.of), compareIDs) {
		if last := all.of[id].last; last.Err != nil {
			list = append(list, last)
		}
	}
	return list
}

// KeptForGood are the directories of the old copies that only an operator removes.
func (b *Broker) KeptForGood() (dirs []string) {
	for _, c := range b.OldCopies() {
		if b.isKeptForGood(c.ID, c.Renewed) {
			dirs = append(dirs, c.Dir)
		}
	}
	return dirs
}
