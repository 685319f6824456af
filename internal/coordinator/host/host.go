package host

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

// Machine is the state of one partition of an internal topic, with actions of type A. Its
// methods are called one after the other.
type Machine[A any] interface {
	// Replay applies one committed record, in log order, before Loaded.
	Replay(effect.Stored) error
	// At comes before Loaded, and before every call, command and tick.
	At(effect.Moment)
	// Loaded ends the replay.
	Loaded(now kafka.Timestamp) effect.Effects[A]
	// Tick does what is due. It is repeated until Next is later than now.
	Tick(now kafka.Timestamp) effect.Effects[A]
	// Next is when Tick has something to do, if ever.
	Next() (kafka.Timestamp, bool)
}

// Partitions are those of this broker, see broker.Broker.
type Partitions interface {
	ByID(kafka.TopicID, kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode)
	Failed() map[kafka.TopicIDPartition]error
}

// Options are what a host is made of.
type Options[M Machine[A], A any] struct {
	Topic  string
	Noun   string // what the machines hold, for the broker's log: "consumer groups"
	Broker Partitions
	Image  func() *meta.Image
	// Submit has the controller of the cluster decide on a command, wherever it is
	// (Quorum.Submit). Nil: the metadata here is never behind.
	Submit func(context.Context, controller.Command) (controller.Reply, error)
	Wall   func() kafka.Timestamp // dates records
	// Judge, when set, is the time that age is measured by. With an error nothing is old.
	Judge  func() (kafka.Timestamp, error)
	Clock  clock.Clock
	Log    *slog.Logger
	Faults Faults

	// New makes an empty machine, for each load.
	New func(*Shard[M, A]) M
	// Act does actions whose records are committed. It is called outside the shard's lock, and must not wait.
	Act func(*Shard[M, A], []A)

	// The rest may be nil, and is called under the shard's lock.

	// Used sees the effects of each use of a machine, before they are executed.
	Used func(M, effect.Effects[A])
	// Dropped ends the life of a machine that was loaded.
	Dropped func(M)
	// TopicsGone lets a machine forget topics that the metadata does not know. It is called when the
	// metadata has become current and when a topic was deleted or purged, as soon as the log has room.
	TopicsGone func(m M, now kafka.Timestamp) effect.Effects[A]
}

// Host has a shard for each partition of one internal topic that is led here. It is safe for concurrent use.
type Host[M Machine[A], A any] struct {
	o      Options[M, A]
	shards atomic.Pointer[shards[M, A]]
	began  time.Time // when the host was made

	made    atomic.Uint64 // how many shards there have been
	changed atomic.Bool   // partitions or leaders changed
	removed atomic.Bool   // topics were deleted
	// armed is when the runner wakes up by itself, in milliseconds.
	armed atomic.Int64
	kick  chan struct{}
	// loads bounds how many partitions are loaded side by side.
	loads chan struct{}
	group sync.WaitGroup
	stop  context.CancelFunc
}

// shards is immutable: a change makes another one.
type shards[M Machine[A], A any] struct {
	topic   kafka.TopicID
	byIndex []*Shard[M, A] // for each partition of the topic; nil where it is not led here
	led     []*Shard[M, A] // those that are not nil
	// offline are how many belong here and have a log that does not open.
	offline int
}

func (t *shards[M, A]) at(index kafka.PartitionIndex) *Shard[M, A] {
	if index < 0 || int(index) >= len(t.byIndex) {
		return nil
	}
	return t.byIndex[index]
}

// loadsAtOnce is how many partitions are replayed side by side.
const loadsAtOnce = 4

// New makes a host without shards. Start or Step begins its work.
func New[M Machine[A], A any](o Options[M, A]) *Host[M, A] {
	h := &Host[M, A]{o: o, began: o.Clock.Now(), kick: make(chan struct{}, 1), loads: make(chan struct{}, loadsAtOnce)}
	h.shards.Store(&shards[M, A]{})
	h.changed.Store(true)
	return h
}

// Reconciled tells that the partitions here may have changed. It never waits.
func (h *Host[M, A]) Reconciled() {
	h.changed.Store(true)
	h.poke()
}

// Changed tells that the metadata has moved to image. It never waits.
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

// alarm makes the runner wake up at the latest at due.
func (h *Host[M, A]) alarm(due int64) {
	if due < h.armed.Load() {
		h.poke()
	}
}

// Now is the time that deadlines count by. It began as the wall clock's and passes evenly: a wall
// clock that is set ends no session and no transaction, and nobody waits for it.
func (h *Host[M, A]) Now() kafka.Timestamp {
	return kafka.Timestamp(h.began.Add(h.o.Clock.Since(h.began)).UnixMilli())
}

// doubted is how much of the wall clock's time does not count for ages.
func (h *Host[M, A]) doubted(wall kafka.Timestamp) kafka.Timestamp {
	if h.o.Judge == nil {
		return 0
	}
	judged, err := h.o.Judge()
	if err != nil {
		return wall
	}
	return max(wall-judged, 0)
}

// PartitionOf is the partition of an internal topic, of so many, that a group or a
// transactional id lives in: Kafka's own rule.
func PartitionOf(key string, count int) kafka.PartitionIndex {
	var hash int32
	for _, unit := range utf16.Encode([]rune(key)) {
		hash = 31*hash + int32(unit)
	}
	if hash == math.MinInt32 { // has no absolute value in 32 bits
		hash = 0
	}
	return kafka.PartitionIndex(int(max(hash, -hash)) % count)
}

// ShardOf finds the shard of a key; nil when it is not coordinated here.
func (h *Host[M, A]) ShardOf(key string) *Shard[M, A] {
	t := h.shards.Load()
	if len(t.byIndex) == 0 {
		return nil
	}
	return t.at(PartitionOf(key, len(t.byIndex)))
}

// Shard is the shard of a partition; nil when that is not led here.
func (h *Host[M, A]) Shard(index kafka.PartitionIndex) *Shard[M, A] { return h.shards.Load().at(index) }

// Shards are those of the partitions that are led here, in order. The caller must not change the list.
func (h *Host[M, A]) Shards() []*Shard[M, A] { return slices.Clip(h.shards.Load().led) }

// Offline is how many partitions belong here and have a log that does not open.
func (h *Host[M, A]) Offline() int { return h.shards.Load().offline }

// Unloaded are the partitions that the metadata has this broker, self, lead, and that give no answer:
// they are loading, or cannot be loaded.
func (h *Host[M, A]) Unloaded(self kafka.BrokerID) (list []kafka.PartitionIndex) {
	topic := h.o.Image().InternalTopic(h.o.Topic)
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

// reconcile makes the shards what the metadata and the broker say: one for each partition that is led
// here, a new one where the epoch is new or the old one broke long enough ago. It returns the new ones.
func (h *Host[M, A]) reconcile() (made []*Shard[M, A]) {
	old, next := h.shards.Load(), &shards[M, A]{}
	failed := h.o.Broker.Failed()
	if t := h.o.Image().InternalTopic(h.o.Topic); t != nil {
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

// shardFor is the shard of a partition, nil where it is not led here.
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
		// It must append nothing behind the end that its successor loads to.
		before.drop("a new leader epoch, or what broke is tried again")
		o = p.Offsets()
	}
	if !o.Leading {
		return nil
	}
	// A later image than the one of state: the partition may have taken its epoch from that.
	state, known := h.o.Image().Partition(p.ID())
	if !known {
		return nil
	}
	return newShard(h, p, o, state.Forced)
}

// idleWake is how often the runner looks even where nothing is due.
const idleWake = time.Minute

// work does what is due, loading apart. It returns the shards that it has made, and when to look again.
func (h *Host[M, A]) work() (made []*Shard[M, A], next time.Duration) {
	now := h.Now()
	if h.changed.Swap(false) || slices.ContainsFunc(h.Shards(), func(s *Shard[M, A]) bool { return s.replaceable(now) }) {
		made = h.reconcile()
	}
	removed := h.removed.Swap(false)
	due := now + kafka.Timestamp(idleWake.Milliseconds())
	for _, s := range h.Shards() {
		if s.stirred.Swap(false) {
			s.settle()
		}
		if removed || s.owesTopics.Load() {
			s.forgetTopics()
		}
		if s.owesTopics.Load() {
			due = min(due, now+retryAfter)
		}
		if kafka.Timestamp(s.due.Load()) <= now {
			s.tick(now)
		}
		due = min(due, kafka.Timestamp(s.due.Load()))
	}
	h.armed.Store(int64(due))
	return made, time.Duration(max(0, due-h.Now())) * time.Millisecond
}

// Step is the host's work for a caller that does not Start it: it does what is due, loads a piece of each shard whose
// log is committed, and returns how long nothing is due unless something else happens. It never waits for another
// goroutine. With Options.Submit set, the caller says when the metadata is current (Shard.MetadataIsCurrent).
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
