package quorum

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// run is the loop that owns the core.
func (q *Quorum) run() {
	ctx, cancel := context.WithCancel(context.Background())
	opened := kafka.Offset(q.core.store.last())
	q.core.canvass = observerCheck{blocksStart: q.o.Puller != nil, ahead: map[kafka.BrokerID]string{}}
	go func() {
		defer close(q.observed)
		if q.o.Puller != nil {
			var group sync.WaitGroup
			group.Go(func() { q.checkObservers(ctx, opened) })
			scout := &voterDiscovery{q: q}
			group.Go(func() { scout.search(ctx) })
			q.observe(ctx, scout)
			group.Wait()
		}
	}()
	q.core.beside = func(f func()) { go f() }
	err := q.loop()
	if err != nil {
		level := slog.LevelError
		if errors.Is(err, ErrOlderCopy) { // expected after a restore; the caller says what follows
			level = slog.LevelInfo
		}
		q.core.o.Log.Log(ctx, level, "the metadata quorum has stopped", "error", err)
		q.failure.Store(&err)
	}
	cancel()
	err = errors.Join(err, q.core.restoreAtEnd(err))
	q.closeErr = errors.Join(err, q.core.close(err != nil || !q.core.ownsDir()))
	close(q.stopped)
}

func (q *Quorum) loop() error {
	c := q.core
	if err := c.campaign(); err != nil {
		return err
	}
	timer := c.o.Env.Clock.NewTimer(tickInterval)
	defer timer.Stop()
	for {
		if err := c.settle(); err != nil {
			return err
		}
		q.look()
		submits := q.submits
		if hopeless := c.tip == nil && q.deaf.Load(); !c.accepts() && !hopeless {
			submits = nil // they wait until somebody leads
		}
		select {
		case <-q.stop:
			return nil
		case <-timer.C():
			// However late it is, it is one tick: who was not running has not been
			// silent to. And who has something to read has heard of its leader.
			timer.Reset(tickInterval)
			q.readAll()
			if err := c.tick(); err != nil {
				return err
			}
		case m := <-q.messages:
			q.read(m)
			q.readAll() // one sync for all entries that have come during the last one
		case <-c.snapshotWritten():
			if err := c.deferIfRetriable(c.endSnapshot()); err != nil {
				return err
			}
		case f := <-q.calls:
			f(c)
		case s := <-submits:
			c.propose(q.batch(s))
		}
	}
}

// observeIdle is how long a member that needs no pulling waits before it looks
// again; the pauses are those after a pull that failed.
const (
	observeIdle     = 500 * time.Millisecond
	observePauseMin = 50 * time.Millisecond
	observePauseMax = time.Second
)

// sight is what an observer pulls next.
type sight struct {
	needed bool
	from   kafka.Offset
	nodes  []kafka.BrokerID // to ask, the leader first
	voters []kafka.BrokerID
	empty  bool // it joins, and has no metadata yet that could be compared (fork_check.go)
}

// observe pulls what is committed while nobody sends it.
func (q *Quorum) observe(ctx context.Context, scout *voterDiscovery) {
	pause := observePauseMin
	var trusted pullSource
	var asked sources
	for ctx.Err() == nil {
		var s sight
		if q.call(ctx, func(c *core) { s = c.sight() }) != nil {
			return
		}
		if !s.needed || len(s.nodes) == 0 {
			trusted = pullSource{}
			q.wait(ctx, observeIdle)
			continue
		}
		node, patience := asked.next(s)
		began := q.o.Env.Clock.Now()
		proven, result, err := q.pullFrom(ctx, node, s, trusted, patience)
		trusted = proven
		asked.noteResult(node, result, began, q.o.Env.Clock.Now())
		scout.unserved.Store(result != pullServed)
		if err == nil {
			pause = observePauseMin
			continue
		}
		q.o.Log.Debug("metadata was not pulled", "node", node, "error", err)
		q.wait(ctx, pause)
		pause = min(2*pause, observePauseMax)
	}
}

// take hands the loop what was pulled.
func (q *Quorum) take(ctx context.Context, from kafka.Offset, p Pulled) (err error) {
	if callErr := q.call(ctx, func(c *core) {
		if err = c.takePulled(from, p); err != nil && !errors.Is(err, errPulled) {
			c.failed = err
		}
	}); callErr != nil {
		return callErr
	}
	return err
}

func (q *Quorum) wait(ctx context.Context, d time.Duration) {
	_ = clock.Wait(ctx, q.o.Env.Clock, d, nil) // the caller looks at ctx
}

// sight tells what to pull: everything behind what is applied.
func (c *core) sight() sight {
	s := sight{needed: !c.leading && c.observing(), from: c.image.Offset() + 1, empty: c.store.snapIndex == 0}
	if !s.needed {
		return s
	}
	add := func(node kafka.BrokerID) {
		if node != kafka.NoBroker && node != c.o.Self && !slices.Contains(s.nodes, node) {
			s.nodes = append(s.nodes, node)
		}
	}
	add(c.leaderNode())
	for _, x := range c.store.membership.members {
		if x.roles&(roleVoter|roleOutgoing) != 0 {
			add(x.node)
			s.voters = append(s.voters, x.node)
		}
	}
	if c.store.snapIndex == 0 || len(s.nodes) == 0 {
		for _, node := range c.o.Sources {
			add(node)
		}
	}
	return s
}

// readAll takes every message that has come.
func (q *Quorum) readAll() {
	for range len(q.messages) {
		q.read(<-q.messages)
	}
}

func (q *Quorum) read(m mail) {
	if m.raft != nil && m.raft.GetType() != pb.MsgSnapStatus {
		if x, ok := q.core.store.membership.find(m.raft.GetFrom()); ok {
			q.heard.Store(x.node, q.o.Env.Clock.Now())
			defer q.pursue(x)
		}
	}
	q.core.take(m)
}

// batchTime is how long the loop goes on deciding before it sends heartbeats again. When a rack dies or returns, dozens of commands
// wait that each change all partitions of a broker.
const batchTime = 50 * time.Millisecond

// batch takes what waits beside the first submission: one sync serves them all.
func (q *Quorum) batch(first *submission) iter.Seq[*submission] {
	return func(yield func(*submission) bool) {
		began := q.o.Env.Clock.Now()
		for s, n := first, 1; yield(s) && n < submissionsMax && q.o.Env.Clock.Since(began) < batchTime; n++ {
			select {
			case s = <-q.submits:
			default:
				return
			}
		}
	}
}
