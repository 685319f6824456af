package broker

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// The replicas that a move replaces are deleted when the new ones are in sync, because those have read every record. One that
// begins with files from before has not: a spare that returns, or a copy that a restart has interrupted. It fetches nothing, and
// so stays out of the ISR, until it has read its own records and repaired them. The others can repair theirs from it meanwhile.

// joiningRetry is the pause of a replica that cannot read or repair a record.
const joiningRetry = 2 * time.Second

// joining is a replica that a move adds here. Only runJoining changes it, under Broker.mu.
type joining struct {
	p *partition.Partition
	// unread are the segments from before that are not known to be sound, and block is the place in the first.
	unread []kafka.Offset
	block  int
	due    time.Time
}

// notFetching has a partition follow without asking its leader for anything.
type notFetching struct{ Fetching }

func (f notFetching) Follow(p *partition.Partition, _ kafka.BrokerID) { f.Forget(p) }

// mustReadFirst takes a partition's new state, and reports whether it may not fetch yet.
func (b *Broker) mustReadFirst(p *partition.Partition, state meta.Partition) bool {
	isAdded := slices.Contains(state.Adding, b.o.Self)
	var segments []kafka.Offset
	if isAdded && !state.InSync(b.o.Self) {
		segments = segmentsOf(p.Log())
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !isAdded {
		delete(b.mu.joining, p.ID())
		return false
	}
	j := b.mu.joining[p.ID()]
	if j == nil || j.p != p || state.InSync(b.o.Self) {
		j = &joining{p: p, unread: segments}
		b.mu.joining[p.ID()] = j
		clock.Signal(b.joiningKick)
	}
	return len(j.unread) > 0
}

// segmentsOf lists the base offsets; none for a log without records.
func segmentsOf(l *log.Log) (bases []kafka.Offset) {
	if l.Start() == l.End() {
		return nil
	}
	for _, s := range l.Closed() {
		bases = append(bases, s.Base)
	}
	active, _, _ := logfile.ParseName(path.Base(l.Writes())) // the log has named it
	return append(bases, active.Base)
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
		case len(j.unread) == 0:
		case j.due.After(now):
			waiting = true
		default:
			due = append(due, j)
		}
	}
	return due, waiting
}

func (b *Broker) advanceJoining(ctx context.Context, j *joining) {
	from := log.ScrubPlace{Segment: j.unread[0], Block: j.block}
	next, _, err := j.p.Log().Recheck(from, scrubStep)
	if rot, is := errors.AsType[*log.CorruptionError](err); is {
		b.noteCorrupt(j.p, rot) // the scrub repairs it
		if b.isOfNoUse(ctx, j.p, rot) {
			next, err = log.ScrubPlace{Segment: from.Segment + 1}, nil
		}
	} else if err != nil {
		b.noteUnreadable(j.p, err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case err != nil:
		j.due = b.o.Env.Clock.Now().Add(joiningRetry)
	case next.Segment == from.Segment:
		j.block = next.Block
	default:
		j.unread, j.block = j.unread[1:], 0
	}
	if len(j.unread) == 0 {
		b.againLocked([]kafka.TopicIDPartition{j.p.ID()})
		b.poke()
	}
}

// isOfNoUse reports whether corrupt records are none of the partition's: the first fetches remove what the leader has deleted,
// and what it never had.
func (b *Broker) isOfNoUse(ctx context.Context, p *partition.Partition, rot *log.CorruptionError) bool {
	w, err := p.Log().Wound(rot)
	_, state, exists := b.stateOf(p.ID())
	if err != nil || w == nil || !exists || state.Leader == kafka.NoBroker {
		return false
	}
	if f := state.Forced; f != nil && p.Log().LastEpoch() < f.LeaderEpoch && w.From >= f.Cut {
		return true
	}
	_, _, err = b.o.Followers.Copy(ctx, state.Leader, p.ID(), w.From, 1)
	return errors.Is(err, kafka.ErrOffsetOutOfRange)
}
