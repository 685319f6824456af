package host

import (
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
)

// How long a shard that broke stays broken, and one that could not be loaded,
// which costs a look at the whole log, in milliseconds.
const (
	retryAfter     = 1000
	loadRetryAfter = 5000
)

// never is a deadline that does not come.
const never = math.MaxInt64

type state uint8

const (
	loading state = iota
	active
	dead // somebody else takes over: a new shard, or another broker
)

// Shard is the machine of one partition in one leader epoch. A shard that broke
// is replaced, never repaired. It is safe for concurrent use.
type Shard[M Machine[A], A any] struct {
	h      *Host[M, A]
	part   *partition.Partition
	epoch  kafka.LeaderEpoch
	number uint64
	forced *meta.ForcedRecovery
	done   chan struct{}
	// load is nil once the loading has ended. It is the loader's.
	load *load[M]
	// due is when tick has something to do, in milliseconds; of a dead shard, when
	// it is replaced.
	due atomic.Int64
	// stirred: the outcome of an append may be known.
	stirred atomic.Bool
	// owesTopics: topics are gone that the machine could not forget yet.
	owesTopics atomic.Bool

	mu struct {
		sync.Mutex
		state    state
		retryAt  kafka.Timestamp // of a dead one: when it may be replaced
		machine  M
		now      kafka.Timestamp // the machine's time, which does not go back
		current  bool            // see effect.Moment
		nextCall effect.CallID
		calls    map[effect.CallID]*Ticket // the machine owes them a reply
		// batches are appended and not committed yet, in order; the numbers of those
		// with effects are (committed, last].
		batches         []batch[A]
		committed, last effect.Seq
		released        waiting[A] // leaves when the lock is released
		builder         *record.Builder
	}
}

// newShard is called when whoever had the partition before has stopped: what that has
// written is below o.LogEnd, also if it wrote it in the new epoch.
func newShard[M Machine[A], A any](h *Host[M, A], p *partition.Partition, o partition.Offsets, forced *meta.ForcedRecovery) *Shard[M, A] {
	s := &Shard[M, A]{h: h, part: p, epoch: o.Epoch, number: h.made.Add(1), forced: forced, done: make(chan struct{})}
	s.load = &load[M]{part: p, epoch: o.Epoch, end: o.LogEnd, began: h.o.Clock.Now()}
	s.due.Store(never)
	s.mu.calls = make(map[effect.CallID]*Ticket)
	s.mu.builder = record.NewBuilder(record.Options{})
	return s
}

// Partition is where the shard's records are.
func (s *Shard[M, A]) Partition() *partition.Partition { return s.part }

// Index is that of the partition.
func (s *Shard[M, A]) Index() kafka.PartitionIndex { return s.part.ID().Partition }

// Epoch is the leader epoch that the shard lives in, which markers call the coordinator epoch.
func (s *Shard[M, A]) Epoch() kafka.LeaderEpoch { return s.epoch }

// Load numbers the shards of a host in the order in which it made them. One leader epoch may have several.
func (s *Shard[M, A]) Load() uint64 { return s.number }

// Forced is the partition's last forced recovery, nil if there was none.
func (s *Shard[M, A]) Forced() *meta.ForcedRecovery { return s.forced }

// Done is closed when the shard is dropped.
func (s *Shard[M, A]) Done() <-chan struct{} { return s.done }

// Active reports whether the shard answers. A nil one does not.
func (s *Shard[M, A]) Active() bool { return s.Look(func(M) {}) }

// unlock releases mu, and lets go what was released under it.
func (s *Shard[M, A]) unlock() {
	released := s.mu.released
	s.mu.released = waiting[A]{}
	due := int64(never)
	switch s.mu.state {
	case active:
		if at, ok := s.mu.machine.Next(); ok {
			due = int64(at)
		}
	case dead:
		due = int64(s.mu.retryAt)
	}
	s.due.Store(due)
	s.mu.Unlock()
	if len(released.actions) > 0 {
		s.h.o.Act(s, released.actions)
	}
	complete(released.replies)
	s.h.alarm(due)
}

// room is what the log takes, given what the partition says to an ordinary append. Refusals that do not
// pass by themselves count as room: the append fails, and the shard goes.
func (s *Shard[M, A]) room(admits kafka.ErrorCode) effect.Room {
	switch {
	case admits != kafka.ErrNotEnoughReplicas:
		return effect.HasRoom
	case s.part.Transactions().Admits() == kafka.ErrNone:
		return effect.ReserveOnly
	}
	return effect.NoRoom
}

// beginLocked tells the machine the moment, and returns its time.
func (s *Shard[M, A]) beginLocked(room effect.Room) kafka.Timestamp {
	s.mu.now = max(s.mu.now, s.h.Now())
	wall := s.h.o.Wall()
	s.mu.machine.At(effect.Moment{Now: s.mu.now, Wall: wall, Doubted: s.h.doubted(wall), Room: room, Current: s.mu.current})
	return s.mu.now
}

// commandLocked uses the machine without a call.
func (s *Shard[M, A]) commandLocked(command func(m M, now kafka.Timestamp) effect.Effects[A]) {
	now := s.beginLocked(s.room(s.part.Admits()))
	s.doLocked(command(s.mu.machine, now), nil)
}

// activate begins to answer with a loaded machine.
func (s *Shard[M, A]) activate(m M) {
	s.mu.Lock()
	defer s.unlock()
	if s.mu.state == loading {
		s.mu.state, s.mu.machine = active, m
		s.commandLocked(M.Loaded)
	}
}

// tick does what is due.
func (s *Shard[M, A]) tick(now kafka.Timestamp) {
	s.mu.Lock()
	defer s.unlock()
	for s.mu.state == active {
		at, ok := s.mu.machine.Next()
		if !ok || at > max(now, s.mu.now) {
			return
		}
		s.commandLocked(M.Tick)
	}
}

// MetadataIsCurrent tells that the metadata here is not older than anything that was loaded.
func (s *Shard[M, A]) MetadataIsCurrent() {
	s.mu.Lock()
	defer s.unlock()
	s.mu.current = true
	s.forgetTopicsLocked()
}

func (s *Shard[M, A]) forgetTopics() {
	s.mu.Lock()
	defer s.unlock()
	s.forgetTopicsLocked()
}

func (s *Shard[M, A]) forgetTopicsLocked() {
	if s.mu.state != active || !s.mu.current || s.h.o.TopicsGone == nil {
		return
	}
	if s.room(s.part.Admits()) != effect.HasRoom { // a topic may go because the disk is full
		if !s.owesTopics.Swap(true) {
			s.h.poke()
		}
		return
	}
	s.owesTopics.Store(false)
	s.commandLocked(s.h.o.TopicsGone)
}

// drop ends the shard: whoever waits finds the coordinator again.
func (s *Shard[M, A]) drop(why string) {
	s.mu.Lock()
	defer s.unlock()
	s.dropLocked(why, retryAfter)
}

// dropLocked ends the shard, which may be replaced after a pause.
func (s *Shard[M, A]) dropLocked(why string, pause kafka.Timestamp) {
	if s.mu.state == dead {
		return
	}
	var owed []*Ticket
	for _, b := range s.mu.batches {
		for _, d := range b.replies {
			owed = append(owed, d.ticket)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.mu.calls)) {
		owed = append(owed, s.mu.calls[id])
	}
	for _, t := range owed {
		s.mu.released.replies = append(s.mu.released.replies, done{t, Outcome{Code: kafka.ErrNotCoordinator}})
	}
	s.h.o.Log.Debug(s.h.o.Noun+" unloaded", "partition", s.Index(), "epoch", s.epoch, "calls", len(owed), "why", why)
	if s.mu.state == active && s.h.o.Dropped != nil {
		s.h.o.Dropped(s.mu.machine)
	}
	var none M
	s.mu.state, s.mu.machine, s.mu.batches, s.mu.calls = dead, none, nil, nil
	s.mu.retryAt = s.h.Now() + pause
	close(s.done)
}

// replaceable reports whether the shard broke long enough ago.
func (s *Shard[M, A]) replaceable(now kafka.Timestamp) bool {
	select {
	case <-s.done:
	default:
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return now >= s.mu.retryAt
}
