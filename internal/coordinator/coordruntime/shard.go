package coordruntime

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

// These are the delays, in milliseconds, before a failed shard is replaced. The delay after a failed load is
// longer, because every load reads the whole log.
const (
	retryAfter     = 1000
	loadRetryAfter = 5000
)

// never is the deadline value that means that nothing is scheduled.
const never = math.MaxInt64

type state uint8

const (
	loading state = iota
	active
	dead // the shard was dropped; a new shard or another broker takes over
)

// Shard runs the state machine of one partition in one leader epoch. A shard that has failed is replaced by a new
// one, and is never repaired. Shard is safe for concurrent use.
type Shard[M Machine[A], A any] struct {
	h      *Host[M, A]
	part   *partition.Partition
	epoch  kafka.LeaderEpoch
	number uint64
	forced *meta.ForcedRecovery
	done   chan struct{}
	// load is the state of the replay, or nil once loading has ended. Only the loading goroutine uses this field.
	load *load[M]
	// due is the time, in milliseconds, at which tick next has work to do. For a dead shard, it is the time at
	// which the shard is replaced.
	due atomic.Int64
	// appendDone is set when the outcome of an append may be known, so that the host's goroutine checks for
	// committed batches.
	appendDone atomic.Bool
	// topicsGonePending is true if Options.TopicsGone still has to be called, because the log accepted no records
	// when topics were deleted.
	topicsGonePending atomic.Bool

	mu struct {
		sync.Mutex
		state    state
		retryAt  kafka.Timestamp // when a dead shard may be replaced
		machine  M
		now      kafka.Timestamp // the last time given to the machine; never decreases
		current  bool            // true once the local metadata is known to be current; see effect.Moment
		nextCall effect.CallID
		calls    map[effect.CallID]*Ticket // the calls to which the machine has not replied yet
		// batches lists the uncommitted appends in log order. Those that came from effects have the sequence
		// numbers in the range (committed, last].
		batches         []batch[A]
		committed, last effect.Seq
		released        deferred[A] // the replies and actions that unlock will send and run
		builder         *record.Builder
	}
}

// newShard returns a shard in the loading state. The partition's previous shard must have stopped, so that all its
// records are below o.LogEnd, even records written in the new leader epoch.
func newShard[M Machine[A], A any](h *Host[M, A], p *partition.Partition, o partition.Offsets, forced *meta.ForcedRecovery) *Shard[M, A] {
	s := &Shard[M, A]{h: h, part: p, epoch: o.Epoch, number: h.shardsCreated.Add(1), forced: forced, done: make(chan struct{})}
	s.load = &load[M]{part: p, epoch: o.Epoch, end: o.LogEnd, began: h.o.Clock.Now()}
	s.due.Store(never)
	s.mu.calls = make(map[effect.CallID]*Ticket)
	s.mu.builder = record.NewBuilder(record.Options{})
	return s
}

// Partition returns the partition that stores the shard's records.
func (s *Shard[M, A]) Partition() *partition.Partition { return s.part }

// Index returns the shard's partition number in the internal topic.
func (s *Shard[M, A]) Index() kafka.PartitionIndex { return s.part.ID().Partition }

// Epoch returns the shard's leader epoch, which transaction markers carry as the coordinator epoch.
func (s *Shard[M, A]) Epoch() kafka.LeaderEpoch { return s.epoch }

// Load returns a number that increases with every shard that the host creates. The number distinguishes several
// loads of a partition within one leader epoch.
func (s *Shard[M, A]) Load() uint64 { return s.number }

// Forced returns the partition's last forced recovery, or nil if there was none.
func (s *Shard[M, A]) Forced() *meta.ForcedRecovery { return s.forced }

// Done returns a channel that is closed when the shard is dropped.
func (s *Shard[M, A]) Done() <-chan struct{} { return s.done }

// Active reports whether the shard is loaded and serves requests. It returns false for a nil shard.
func (s *Shard[M, A]) Active() bool { return s.Inspect(func(M) {}) }

// unlock releases s.mu, and then runs the actions and sends the replies that became ready while the lock was held.
// It also updates the shard's next deadline.
func (s *Shard[M, A]) unlock() {
	released := s.mu.released
	s.mu.released = deferred[A]{}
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
	s.h.wakeBy(due)
}

// room returns which appends the log accepts. `admits` is the partition's error code for an ordinary append. Errors
// that are not temporary count as HasRoom, so that the append fails and the shard is dropped.
func (s *Shard[M, A]) room(admits kafka.ErrorCode) effect.Room {
	switch {
	case admits != kafka.ErrNotEnoughReplicas:
		return effect.HasRoom
	case s.part.Transactions().Admits() == kafka.ErrNone:
		return effect.ReserveOnly
	}
	return effect.NoRoom
}

// beginLocked passes the current effect.Moment to the state machine, and returns the time to use for the call.
func (s *Shard[M, A]) beginLocked(room effect.Room) kafka.Timestamp {
	s.mu.now = max(s.mu.now, s.h.Now())
	wall := s.h.o.Wall()
	s.mu.machine.At(effect.Moment{Now: s.mu.now, Wall: wall, UntrustedTime: s.h.untrustedTime(wall), Room: room, Current: s.mu.current})
	return s.mu.now
}

// commandLocked runs a command that has no client call on the state machine, and executes the effects.
func (s *Shard[M, A]) commandLocked(command func(m M, now kafka.Timestamp) effect.Effects[A]) {
	now := s.beginLocked(s.room(s.part.Admits()))
	s.doLocked(command(s.mu.machine, now), nil)
}

// activate installs the loaded state machine m and starts serving requests, unless the shard was dropped during the
// load.
func (s *Shard[M, A]) activate(m M) {
	s.mu.Lock()
	defer s.unlock()
	if s.mu.state == loading {
		s.mu.state, s.mu.machine = active, m
		s.commandLocked(M.Loaded)
	}
}

// tick calls the state machine's Tick until no work is due at the time `now`.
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

// MetadataIsCurrent notifies the shard that the local metadata is at least as recent as every loaded record. The
// state machine may then forget topics that the metadata lacks.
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
	// Retry later if the log accepts no records. The topic may have been deleted precisely because the disk is
	// full.
	if s.room(s.part.Admits()) != effect.HasRoom {
		if !s.topicsGonePending.Swap(true) {
			s.h.poke()
		}
		return
	}
	s.topicsGonePending.Store(false)
	s.commandLocked(s.h.o.TopicsGone)
}

// drop ends the shard. Waiting callers get NOT_COORDINATOR, so that clients look up the coordinator again.
func (s *Shard[M, A]) drop(why string) {
	s.mu.Lock()
	defer s.unlock()
	s.dropLocked(why, retryAfter)
}

// dropLocked ends the shard and fails all waiting calls with NOT_COORDINATOR. The host may replace the shard after
// `pause` milliseconds.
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

// replaceable reports whether the shard was dropped and its retry delay has passed.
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
