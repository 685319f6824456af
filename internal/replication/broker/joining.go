package broker

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/repair"
)

// A reassignment deletes the old replicas once the new replicas are in sync. That is safe because a new replica has
// fetched, and so validated, every record. A replica that starts with existing files has not: for example, a
// retained replica that is assigned here again, or a copy that a restart interrupted.
//
// Such a replica does not fetch, and so stays out of the ISR, until it has verified and repaired its own records.
// The other replicas can repair their logs from it in the meantime.

// joiningRetry is the delay before verification is retried after a record could not be read or repaired.
const joiningRetry = 2 * time.Second

// JoiningReplica describes a replica that a reassignment adds to this broker and that is still verifying its
// existing files.
type JoiningReplica struct {
	ID    kafka.TopicIDPartition
	Since time.Time
	// [Next, End) is the range of offsets that has not been verified yet.
	Next, End kafka.Offset
	Err       error // error of the last attempt, or nil
}

func (j *JoiningReplica) isVerified() bool { return j.Next >= j.End }

// joinState is the verification state of a replica that a reassignment adds. Only runJoining modifies it, while
// holding Broker.mu.
type joinState struct {
	JoiningReplica
	p   *partition.Partition
	due time.Time
}

// pausedFetch is a FetchControl that lets a partition become a follower without fetching from its leader.
type pausedFetch struct{ FetchControl }

func (f pausedFetch) Follow(p *partition.Partition, _ kafka.BrokerID) { f.Forget(p) }

// mustVerifyFirst reports whether a replica that a reassignment adds must verify its existing records before it may
// fetch. It starts or drops that verification according to the partition's new metadata.
func (b *Broker) mustVerifyFirst(p *partition.Partition, state meta.Partition) bool {
	start, end := p.Log().Start(), p.Log().End()
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Contains(state.Adding, b.o.Self) {
		delete(b.mu.joining, p.ID())
		return false
	}
	if state.InSync(b.o.Self) { // A replica that has reached the ISR need not verify its log again if it falls behind later.
		b.mu.joining[p.ID()] = &joinState{p: p}
	}
	j := b.mu.joining[p.ID()]
	if j == nil || j.p != p {
		j = &joinState{p: p, JoiningReplica: JoiningReplica{ID: p.ID(), Since: b.o.Env.Clock.Now(), Next: start, End: end}}
		b.mu.joining[p.ID()] = j
		clock.Signal(b.joiningKick)
	}
	return !j.isVerified()
}

// JoiningReplicas returns the added replicas that are still verifying their existing files, sorted by partition id.
func (b *Broker) JoiningReplicas() (list []JoiningReplica) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, j := range b.mu.joining {
		if !j.isVerified() {
			list = append(list, j.JoiningReplica)
		}
	}
	slices.SortFunc(list, func(x, y JoiningReplica) int { return compareIDs(x.ID, y.ID) })
	return list
}

// runJoining verifies the existing files of replicas that a reassignment adds, one step for each replica in turn,
// until ctx ends.
func (b *Broker) runJoining(ctx context.Context) {
	b.workThrough(ctx, b.joiningKick, func() (worked, waiting bool) {
		due, waiting := b.dueJoining()
		for _, j := range due {
			b.advanceJoining(ctx, j)
		}
		return len(due) > 0, waiting
	})
}

func (b *Broker) dueJoining() (due []*joinState, waiting bool) {
	now := b.o.Env.Clock.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, id := range slices.SortedFunc(maps.Keys(b.mu.joining), compareIDs) {
		switch j := b.mu.joining[id]; {
		case j.isVerified():
		case j.due.After(now):
			waiting = true
		default:
			due = append(due, j)
		}
	}
	return due, waiting
}

func (b *Broker) advanceJoining(ctx context.Context, j *joinState) {
	l := j.p.Log()
	next, end := max(j.Next, l.Start()), min(j.End, l.End())
	var err error
	if next < end {
		next, err = l.Verify(next, repair.ScrubStep)
	}
	if err != nil {
		b.repairer.NoteUnreadable(j.p, err) // The scrub goroutine repairs the corruption.
		if needed := b.firstNeeded(ctx, j.p, next); needed > next {
			next, err = needed, nil
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	j.Next, j.End, j.Err = next, end, err
	if err != nil {
		j.due = b.o.Env.Clock.Now().Add(joiningRetry)
	}
	if j.isVerified() {
		b.againLocked([]kafka.TopicIDPartition{j.ID})
		b.poke()
	}
}

// firstNeeded returns the first offset at or after `from` whose local record may still belong to the partition.
// Other records need no repair, because the first fetches remove records that the leader has deleted or never had.
func (b *Broker) firstNeeded(ctx context.Context, p *partition.Partition, from kafka.Offset) kafka.Offset {
	_, state, exists := b.stateOf(p.ID())
	if !exists || state.Leader == kafka.NoBroker {
		return from
	}
	if f := state.Forced; f != nil && p.Log().LastEpoch() < f.LeaderEpoch && from >= f.Cut {
		return p.Log().End()
	}
	// Skip records only after OFFSET_OUT_OF_RANGE. A former leader does not return that error for offsets after its
	// log end.
	if _, _, err := b.o.Followers.Copy(ctx, state.Leader, p.ID(), from, 1); !errors.Is(err, kafka.ErrOffsetOutOfRange) {
		return from
	}
	switch held, ok := b.replicaOffsets(ctx, state.Leader, p.ID()); {
	case !ok:
		return from
	case held.End < from:
		return p.Log().End()
	default:
		return max(from, held.Start)
	}
}
