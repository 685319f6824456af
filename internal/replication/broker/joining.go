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

// The replicas that a move replaces are deleted when the new ones are in sync, because those have read every record. One that
// begins with files from before has not: a spare that returns, or a copy that a restart has interrupted. It fetches nothing, and
// so stays out of the ISR, until it has read its own records and repaired them. The others can repair theirs from it meanwhile.

// joiningRetry is the pause of a replica that cannot read or repair a record.
const joiningRetry = 2 * time.Second

// Joining is a replica that a move adds here, and that reads its files from before.
type Joining struct {
	ID    kafka.TopicIDPartition
	Since time.Time
	// [Next, End) are the records that are not known to be sound.
	Next, End kafka.Offset
	Err       error // why the last attempt has failed
}

func (j *Joining) isRead() bool { return j.Next >= j.End }

// joining is changed only by runJoining, under Broker.mu.
type joining struct {
	Joining
	p   *partition.Partition
	due time.Time
}

// notFetching has a partition follow without asking its leader for anything.
type notFetching struct{ Fetching }

func (f notFetching) Follow(p *partition.Partition, _ kafka.BrokerID) { f.Forget(p) }

// mustReadFirst takes a partition's new state, and reports whether it may not fetch yet.
func (b *Broker) mustReadFirst(p *partition.Partition, state meta.Partition) bool {
	start, end := p.Log().Start(), p.Log().End()
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Contains(state.Adding, b.o.Self) {
		delete(b.mu.joining, p.ID())
		return false
	}
	if state.InSync(b.o.Self) { // it need not read again if it falls behind
		b.mu.joining[p.ID()] = &joining{p: p}
	}
	j := b.mu.joining[p.ID()]
	if j == nil || j.p != p {
		j = &joining{p: p, Joining: Joining{ID: p.ID(), Since: b.o.Env.Clock.Now(), Next: start, End: end}}
		b.mu.joining[p.ID()] = j
		clock.Signal(b.joiningKick)
	}
	return !j.isRead()
}

// Joining lists those that still read, in order.
func (b *Broker) Joining() (list []Joining) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, j := range b.mu.joining {
		if !j.isRead() {
			list = append(list, j.Joining)
		}
	}
	slices.SortFunc(list, func(x, y Joining) int { return compareIDs(x.ID, y.ID) })
	return list
}

// runJoining is the goroutine that reads for them, a little for each in turn.
func (b *Broker) runJoining(ctx context.Context) {
	b.workThrough(ctx, b.joiningKick, func() (worked, waiting bool) {
		due, waiting := b.dueJoining()
		for _, j := range due {
			b.advanceJoining(ctx, j)
		}
		return len(due) > 0, waiting
	})
}

func (b *Broker) dueJoining() (due []*joining, waiting bool) {
	now := b.o.Env.Clock.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, id := range slices.SortedFunc(maps.Keys(b.mu.joining), compareIDs) {
		switch j := b.mu.joining[id]; {
		case j.isRead():
		case j.due.After(now):
			waiting = true
		default:
			due = append(due, j)
		}
	}
	return due, waiting
}

func (b *Broker) advanceJoining(ctx context.Context, j *joining) {
	l := j.p.Log()
	next, end := max(j.Next, l.Start()), min(j.End, l.End())
	var err error
	if next < end {
		next, err = l.Verify(next, repair.ScrubStep)
	}
	if err != nil {
		b.repairer.NoteUnreadable(j.p, err) // the scrub repairs rot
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
	if j.isRead() {
		b.againLocked([]kafka.TopicIDPartition{j.ID})
		b.poke()
	}
}

// firstNeeded is the first offset, from one on, whose record here may be the partition's. The first fetches remove what the
// leader has deleted, and what it never had.
func (b *Broker) firstNeeded(ctx context.Context, p *partition.Partition, from kafka.Offset) kafka.Offset {
	_, state, exists := b.stateOf(p.ID())
	if !exists || state.Leader == kafka.NoBroker {
		return from
	}
	if f := state.Forced; f != nil && p.Log().LastEpoch() < f.LeaderEpoch && from >= f.Cut {
		return p.Log().End()
	}
	// A broker that has stopped leading does not say this of what lies behind its end.
	if _, _, err := b.o.Followers.Copy(ctx, state.Leader, p.ID(), from, 1); !errors.Is(err, kafka.ErrOffsetOutOfRange) {
		return from
	}
	switch held, isTold := b.logOf(ctx, state.Leader, p.ID()); {
	case !isTold:
		return from
	case held.End < from:
		return p.Log().End()
	default:
		return max(from, held.Start)
	}
}
