package coordruntime

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf16"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// Machine is the state machine for one partition of an internal topic. A is the type of the machine's actions. The
// host never calls two methods concurrently.
type Machine[A any] interface {
	// Replay applies one committed record during a load. Records are replayed in log order, before Loaded is
	// called.
	Replay(effect.Stored) error
	// At passes the current time and the log's writability. The host calls At before Loaded, and before every call,
	// command and tick.
	At(effect.Moment)
	// Loaded is called once, after the last record has been replayed.
	Loaded(now kafka.Timestamp) effect.Effects[A]
	// Tick does the work that is due at the time `now`. The host repeats Tick until Next returns a later time.
	Tick(now kafka.Timestamp) effect.Effects[A]
	// Next returns the time at which Tick next has work to do, and false if there is none.
	Next() (kafka.Timestamp, bool)
}

// Partitions gives access to this broker's partitions. *broker.Broker implements it.
type Partitions interface {
	ByID(kafka.TopicID, kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode)
	Failed() map[kafka.TopicIDPartition]error
}

// Options holds the dependencies and callbacks of a Host.
type Options[M Machine[A], A any] struct {
	Topic  string
	Noun   string // what the machines hold, for log messages, such as "consumer groups"
	Broker Partitions
	Image  func() *meta.Image
	// Submit sends a command to the active controller and returns the controller's decision (see Quorum.Submit). If
	// Submit is nil, the local metadata is assumed to be always current.
	Submit func(context.Context, controller.Command) (controller.Reply, error)
	Wall   func() kafka.Timestamp // returns the wall-clock time for record timestamps
	// TrustedNow, if set, returns the time against which ages are measured for expiry. While it returns an error,
	// nothing counts as old.
	TrustedNow func() (kafka.Timestamp, error)
	Clock      clock.Clock
	Log        *slog.Logger
	Faults     Faults

	// New returns an empty state machine. It is called for every load of a shard.
	New func(*Shard[M, A]) M
	// Act runs the actions whose records are committed. It is called outside the shard's lock, and must not block.
	Act func(*Shard[M, A], []A)

	// The following callbacks are optional, and are called under the shard's lock.

	// Used is called with the effects of every state machine call, before the host executes them.
	Used func(M, effect.Effects[A])
	// Dropped is called when a fully loaded state machine is discarded.
	Dropped func(M)
	// TopicsGone lets a state machine delete its data about topics that are not in the metadata. It is called when
	// the metadata has become current and after a topic was deleted or purged, as soon as the log accepts records.
	TopicsGone func(m M, now kafka.Timestamp) effect.Effects[A]
}

// Host manages one Shard for each partition of an internal topic that this broker leads. It is safe for concurrent
// use.
type Host[M Machine[A], A any] struct {
	o      Options[M, A]
	shards atomic.Pointer[shards[M, A]]
	began  time.Time // when the host was created

	shardsCreated atomic.Uint64 // number of shards created so far
	changed       atomic.Bool   // set when partitions or leaders may have changed
	removed       atomic.Bool   // set when topics were deleted or purged
	// nextWake is the time, in milliseconds, at which the timer of the host's goroutine fires next.
	nextWake atomic.Int64
	kick     chan struct{}
	// loads is a semaphore that limits how many partitions are loaded concurrently.
	loads chan struct{}
	group sync.WaitGroup
	stop  context.CancelFunc
}

// shards is an immutable snapshot of a host's shards. Every change stores a new snapshot.
type shards[M Machine[A], A any] struct {
	topic   kafka.TopicID
	byIndex []*Shard[M, A] // indexed by partition; nil where this broker is not the leader
	led     []*Shard[M, A] // the entries of byIndex that are not nil
	// offline is the number of this broker's partitions of the topic whose log cannot be opened.
	offline int
}

func (t *shards[M, A]) at(index kafka.PartitionIndex) *Shard[M, A] {
	if index < 0 || int(index) >= len(t.byIndex) {
		return nil
	}
	return t.byIndex[index]
}

// loadsAtOnce is the maximum number of partitions that are replayed concurrently.
const loadsAtOnce = 4

// New returns a host without shards. The host does nothing until Start or Step is called.
func New[M Machine[A], A any](o Options[M, A]) *Host[M, A] {
	h := &Host[M, A]{o: o, began: o.Clock.Now(), kick: make(chan struct{}, 1), loads: make(chan struct{}, loadsAtOnce)}
	h.shards.Store(&shards[M, A]{})
	h.changed.Store(true)
	return h
}

// Reconciled notifies the host that this broker's partitions or their leaders may have changed. It never blocks.
func (h *Host[M, A]) Reconciled() {
	h.changed.Store(true)
	h.poke()
}

// Changed notifies the host of a new metadata image, so that state machines can forget deleted topics. It never
// blocks.
func (h *Host[M, A]) Changed(delta meta.Delta, image *meta.Image) {
	gone := func(id kafka.TopicID) bool {
		t := image.TopicByID(id)
		return t == nil || t.Deleted != nil && delta.From().Served().TopicByID(id) != nil
	}
	if slices.ContainsFunc(delta.TopicIDs(), gone) {
		h.removed.Store(true)
		h.poke()
	}
}

func (h *Host[M, A]) poke() { clock.Signal(h.kick) }

// wakeBy ensures that the host's goroutine wakes up no later than the time `due`, in milliseconds.
func (h *Host[M, A]) wakeBy(due int64) {
	if due < h.nextWake.Load() {
		h.poke()
	}
}

// Now returns the monotonic time that deadlines are measured in. It equals the wall-clock time when the host is
// created. Setting the wall clock therefore neither shortens nor extends any session or transaction timeout.
func (h *Host[M, A]) Now() kafka.Timestamp {
	return kafka.Timestamp(h.began.Add(h.o.Clock.Since(h.began)).UnixMilli())
}

// untrustedTime returns how far the wall-clock time `wall` is ahead of Options.TrustedNow. If TrustedNow fails, it
// returns all of `wall`, so that nothing expires.
func (h *Host[M, A]) untrustedTime(wall kafka.Timestamp) kafka.Timestamp {
	if h.o.TrustedNow == nil {
		return 0
	}
	judged, err := h.o.TrustedNow()
	if err != nil {
		return wall
	}
	return max(wall-judged, 0)
}

// PartitionOf returns the partition of an internal topic with `count` partitions that holds a group id or a
// transactional id. It uses the same hash as Kafka.
func PartitionOf(key string, count int) kafka.PartitionIndex {
	var hash int32
	for _, unit := range utf16.Encode([]rune(key)) {
		hash = 31*hash + int32(unit)
	}
	if hash == math.MinInt32 { // the absolute value of MinInt32 does not fit into an int32
		hash = 0
	}
	return kafka.PartitionIndex(int(max(hash, -hash)) % count)
}

// ShardOf returns the shard for a group id or a transactional id, or nil if this broker is not the coordinator.
func (h *Host[M, A]) ShardOf(key string) *Shard[M, A] {
	t := h.shards.Load()
	if len(t.byIndex) == 0 {
		return nil
	}
	return t.at(PartitionOf(key, len(t.byIndex)))
}

// Shard returns the shard of a partition, or nil if this broker does not lead the partition.
func (h *Host[M, A]) Shard(index kafka.PartitionIndex) *Shard[M, A] { return h.shards.Load().at(index) }

// Shards returns the shards of all partitions that this broker leads, in partition order. The caller must not
// modify the slice.
func (h *Host[M, A]) Shards() []*Shard[M, A] { return slices.Clip(h.shards.Load().led) }

// Offline returns the number of this broker's partitions of the internal topic whose log cannot be opened.
func (h *Host[M, A]) Offline() int { return h.shards.Load().offline }

// Unloaded returns the partitions that this broker, `self`, leads according to the metadata but cannot serve,
// because they are loading or have failed to load.
func (h *Host[M, A]) Unloaded(self kafka.BrokerID) (list []kafka.PartitionIndex) {
	topic := h.o.Image().TopicByName(h.o.Topic)
	if topic == nil {
		return nil
	}
	t := h.shards.Load()
	for _, p := range topic.Partitions {
		if p.Leader == self && (t.topic != topic.ID || !t.at(p.Index).Active()) {
			list = append(list, p.Index)
		}
	}
	return list
}

// reconcile updates the shards to match the partitions that this broker leads, and returns the newly created
// shards. A shard is replaced when the leader epoch has changed, or when the shard has failed and its retry delay
// has passed.
func (h *Host[M, A]) reconcile() (made []*Shard[M, A]) {
	old, next := h.shards.Load(), &shards[M, A]{}
	failed := h.o.Broker.Failed()
	if t := h.o.Image().TopicByName(h.o.Topic); t != nil {
		next.topic, next.byIndex = t.ID, make([]*Shard[M, A], len(t.Partitions))
		for i, p := range t.Partitions {
			if s := h.shardFor(old.at(p.Index), t.ID, p); s != nil {
				next.byIndex[i], next.led = s, append(next.led, s)
			}
			if failed[kafka.TopicIDPartition{TopicID: t.ID, Partition: p.Index}] != nil {
				next.offline++
			}
		}
	}
	h.shards.Store(next)
	for _, s := range old.led {
		if next.at(s.Index()) != s {
			s.drop("this broker no longer leads the partition")
		}
	}
	for _, s := range next.led {
		if old.at(s.Index()) != s {
			made = append(made, s)
		}
	}
	return made
}

// shardFor returns the shard to use for a partition: `before` if that shard is still valid, a new shard otherwise,
// or nil if this broker does not lead the partition.
func (h *Host[M, A]) shardFor(before *Shard[M, A], topic kafka.TopicID, state meta.Partition) *Shard[M, A] {
	p, code := h.o.Broker.ByID(topic, state.Index)
	if code != kafka.ErrNone {
		return nil
	}
	o := p.Offsets()
	if o.Leading && before != nil {
		if before.part == p && before.epoch == o.Epoch && !before.replaceable(h.Now()) {
			return before
		}
		// Drop the old shard before reading the log end offset, so that it cannot append records that the new shard
		// would not load.
		before.drop("a new leader epoch, or what broke is tried again")
		o = p.Offsets()
	}
	if !o.Leading {
		return nil
	}
	// Read the metadata again, because the partition may have got its leader epoch from a newer image than the one
	// that `state` came from.
	state, known := h.o.Image().Partition(p.ID())
	if !known {
		return nil
	}
	return newShard(h, p, o, state.Forced)
}

// idleWake is how often the host's goroutine wakes up when no work is due.
const idleWake = time.Minute

// work does all work that is due, except loading. It returns the newly created shards and the delay until work is
// next due.
func (h *Host[M, A]) work() (made []*Shard[M, A], next time.Duration) {
	now := h.Now()
	if h.changed.Swap(false) || slices.ContainsFunc(h.Shards(), func(s *Shard[M, A]) bool { return s.replaceable(now) }) {
		made = h.reconcile()
	}
	removed := h.removed.Swap(false)
	due := now + kafka.Timestamp(idleWake.Milliseconds())
	for _, s := range h.Shards() {
		if s.appendDone.Swap(false) {
			s.releaseCommitted()
		}
		if removed || s.topicsGonePending.Load() {
			s.forgetTopics()
		}
		if s.topicsGonePending.Load() {
			due = min(due, now+retryAfter)
		}
		if kafka.Timestamp(s.due.Load()) <= now {
			s.tick(now)
		}
		due = min(due, kafka.Timestamp(s.due.Load()))
	}
	h.nextWake.Store(int64(due))
	return made, time.Duration(max(0, due-h.Now())) * time.Millisecond
}

// Step runs the host on the caller's goroutine, as an alternative to Start. It does the work that is due, and
// replays one piece of each loading shard whose log is committed. It returns the delay until work is next due, and
// never waits for another goroutine. If Options.Submit is set, the caller must call Shard.MetadataIsCurrent itself.
func (h *Host[M, A]) Step() time.Duration {
	_, next := h.work()
	for _, s := range h.Shards() {
		if s.load == nil || !s.load.ready() {
			continue
		}
		next = 0
		if s.loadStep() && h.o.Submit == nil {
			s.MetadataIsCurrent()
		}
	}
	return next
}
