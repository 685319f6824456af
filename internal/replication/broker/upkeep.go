package broker

import (
	"context"
	"errors"
	"iter"
	"sync"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// upkeep applies retention and forgets producers that have been silent for too
// long, one partition after the other.
func (b *Broker) upkeep(ctx context.Context) {
	b.dropOldCopies()
	now, err := b.Confirmer().Now()
	if err != nil {
		b.o.Log.Info("retention waits until the next check", "reason", err)
		return
	}
	var (
		due    []expiring
		named  []*partition.Partition
		tiered []*partition.Partition
	)
	patience := b.o.Env.Clock.Now().Add(rollPatience)
	for p := range b.slowly(ctx) {
		if b.o.Dir.Err() != nil {
			return
		}
		b.o.Dir.Files().AwaitRoom(ctx, b.o.Env.Clock, patience)
		done, err := p.Maintain(now)
		b.sayUpkeep(p, done, err)
		if done.Due > 0 {
			due = append(due, expiring{p, done.Due})
		}
		if _, asks := p.OffsetQuery(); asks { // also with nothing due: tombstones wait, and a misspelt name shows early
			named = append(named, p)
		}
		if p.Tier().MayHaveEvicted() {
			tiered = append(tiered, p)
		}
		p.ExpireProducers(now, b.Settings().ProducerIDExpiration)
	}
	if len(named) == 0 {
		b.recordGroupHolds(ctx, now, nil)
	}
	if len(due)+len(named) > 0 {
		b.expire(ctx, now, due, named)
	}
	b.evict(ctx, now, tiered)
	b.discardHistories(ctx, tiered)
}

// DropTrimmed does now what the next retention check would do about the segments below the log start. It also closes the
// active segment if that has trimmed records, so that no further records keep them on the disk.
func (b *Broker) DropTrimmed(p *partition.Partition) error {
	var v compaction.View
	active := p.Log().Writes()
	now, err := b.Confirmer().Now()
	if err = errors.Join(err, p.Log().Layout(&v)); err != nil {
		return err
	}
	if v.Segments[len(v.Segments)-1].Base < p.Offsets().LogStart {
		err = p.CloseSegment(active)
	}
	done, failed := p.Maintain(now)
	b.sayUpkeep(p, done, failed)
	return errors.Join(err, failed)
}

// rollPatience is how long one pass waits for checkpoints to close the files of the segments that it has rolled.
// Segments that find no room after that roll in the next pass.
const rollPatience = time.Minute

// expiring is a partition whose records below an offset are due, by settings that are not confirmed yet.
type expiring struct {
	p     *partition.Partition
	below kafka.Offset
}

// expire deletes what was due at a time, as far as the newest settings and the groups of the named partitions agree.
func (b *Broker) expire(ctx context.Context, at kafka.Timestamp, due []expiring, named []*partition.Partition) {
	confirmed, committed, err := b.Confirmer().confirm(ctx, at)
	if err != nil {
		if ctx.Err() == nil {
			b.o.Log.Warn("retention deletes nothing until the next check", "partitions", len(due), "error", err)
		}
		return
	}
	releases := b.queryReleases(ctx, confirmed, committed, named)
	for _, x := range due {
		if ctx.Err() != nil || b.o.Dir.Err() != nil {
			return
		}
		done, err := x.p.Expire(confirmed, x.below, releases[x.p].Released)
		b.sayUpkeep(x.p, done, err)
	}
	if len(named) > 0 {
		b.recordGroupHolds(ctx, at, releases)
	}
}

// isEviction reports whether clients can still read the records of a deleted segment from the store. A follower evicts
// by following its leader's local start, so its log gives the same reason as for a trim.
func isEviction(d log.Deleted, t partition.Tier) bool {
	return d.Reason == log.Evicted || d.Reason == log.BelowStart && t.Start < d.End && d.End <= t.Evictable
}

func (b *Broker) sayUpkeep(p *partition.Partition, done partition.Upkeep, err error) {
	if here, _ := b.ByID(p.ID().TopicID, p.ID().Partition); err != nil && here == p { // otherwise it was deleted meanwhile
		b.o.Log.Error("retention failed", "topic", p.Topic(), "partition", p.ID().Partition, "error", err)
	}
	for _, d := range done.Deleted {
		// The line "removing records" has already named these offsets. Only on a follower does it not show an eviction.
		say, what := b.o.Log.Debug, "retention deleted a segment"
		if isEviction(d, p.Tier()) {
			if d.Reason != log.Evicted {
				say = b.o.Log.Info
			}
			what, d.Reason = "evicted a segment whose records are in the store", log.Evicted
		}
		say(what, "topic", p.Topic(), "partition", p.ID().Partition, "base", d.Base, "end", d.End,
			"bytes", d.Size, "reason", d.Reason.String())
	}
}

// slowly goes over the open partitions in small pieces, so that nobody has to wait for a
// processor where there are thousands.
func (b *Broker) slowly(ctx context.Context) iter.Seq[*partition.Partition] {
	return func(yield func(*partition.Partition) bool) {
		for at := (kafka.TopicPartition{}); ; {
			list, next := b.from(at, upkeepAtOnce)
			for _, p := range list {
				if ctx.Err() != nil || !yield(p) {
					return
				}
			}
			if at = next; at == (kafka.TopicPartition{}) || !b.pause(ctx, upkeepPause) {
				return
			}
		}
	}
}

// The pieces of slowly, and the time between two of them.
const (
	upkeepAtOnce = 100
	upkeepPause  = 10 * time.Millisecond
)

// tickEvery is how often the leaders look for replicas that lag.
func (b *Broker) tickEvery() time.Duration {
	return max(b.Settings().ReplicaLagMax/8, time.Millisecond)
}

// ticking are the partitions that time may change: they are led here, and a follower lags, or
// may join.
type ticking struct {
	sync.Mutex
	of map[*partition.Partition]struct{}
}

func (t *ticking) add(p *partition.Partition) {
	t.Lock()
	defer t.Unlock()
	t.of[p] = struct{}{}
}

// take empties the list. Who asks for a tick from then on gets the next one.
func (t *ticking) take() map[*partition.Partition]struct{} {
	t.Lock()
	defer t.Unlock()
	all := t.of
	t.of = make(map[*partition.Partition]struct{})
	return all
}

// tick lets time pass for the partitions that it may change.
func (b *Broker) tick() {
	now := b.o.Env.Clock.Now()
	for p := range b.ticking.take() {
		if p.Tick(now) {
			b.ticking.add(p)
			b.tellStalled(p, now)
		}
	}
}

// stalledAfter is how long writes wait for a follower before its link is doubted.
const stalledAfter = time.Second

func (b *Broker) tellStalled(p *partition.Partition, now time.Time) {
	if b.o.Stalled == nil {
		return
	}
	for _, id := range p.Stalled(now, stalledAfter) {
		b.o.Stalled(id)
	}
}
