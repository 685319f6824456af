package broker

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/walltime"
	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/repair"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/datadir"
)

// Options are what a broker is made of. The first group is set.
type Options struct {
	Self   kafka.BrokerID
	Env    env.Env
	Dir    *datadir.Dir
	Config *config.Broker
	Log    *slog.Logger
	Memory int64 // Memory is the container's memory limit in bytes, or 0 if there is none.

	// Controller decides on what this broker asks for: another ISR, a mark on a
	// replica. Nil: there is nobody to ask.
	Controller Controller
	// Epoch is the incarnation that this broker is registered with, below 0 while it
	// is not. It never waits. Nil with Controller.
	Epoch func() kafka.BrokerEpoch
	// Time is what age is measured by; nil: this broker's own clock.
	Time *walltime.Clock
	// LastRun is what the process before has left in Dir.
	LastRun datadir.Run
	// LastPeers are the other processes that ran beside it.
	LastPeers datadir.Peers
	// Readers asks the groups of retention.groups; nil: they are silent.
	Readers GroupQuerier
	// Listener hears what retention and trims take, and what is given up; nil: nobody does.
	Listener partition.Listener
	// Evicted reads the evicted records of tiered partitions; nil: such reads fail.
	Evicted partition.EvictedRecords
	// Followers fetches for the partitions that follow; nil: nobody does.
	Followers Followers
	// Logs asks the live replicas of a partition what they hold; nil: there are no others.
	Logs   func(ctx context.Context, id kafka.TopicIDPartition) []controller.StartedLog
	Faults partition.Faults
	// Reconciled, when set, hears of every image that the partitions here have become, and earlier of new roles. It must
	// not wait, and may be called concurrently.
	Reconciled func()
	// Configured, when set, hears of a partition that was opened or may have other settings. It must
	// not wait.
	Configured func(*partition.Partition)
	// Stalled, when set, hears of a follower for which writes have been waiting. It must not wait.
	Stalled func(kafka.BrokerID)
}

// Controller takes commands; *quorum.Quorum is the real one.
type Controller interface {
	Submit(ctx context.Context, command controller.Command) (controller.Reply, error)
}

// Followers keeps partitions that follow up to date; *fetcher.Fetcher is the real
// one. Its methods never wait.
type Followers interface {
	FetchControl
	// Progressed tells that more of the partition is durable here.
	Progressed(p *partition.Partition)
	// LacksUpTo asks a replica for the first offset, from one on, whose record it may have. It waits.
	LacksUpTo(ctx context.Context, from kafka.BrokerID, id kafka.TopicIDPartition, at kafka.Offset) (kafka.Offset, error)
	// Copy reads committed batches of a partition from any replica. It waits, too.
	Copy(ctx context.Context, from kafka.BrokerID, id kafka.TopicIDPartition, at kafka.Offset, maxBytes int) ([]byte, compaction.PeerState,
		error)
}

// nobody follows nobody.
type nobody struct{}

func (nobody) Follow(*partition.Partition, kafka.BrokerID) {}
func (nobody) Forget(*partition.Partition)                 {}
func (nobody) Progressed(*partition.Partition)             {}
func (nobody) Copy(context.Context, kafka.BrokerID, kafka.TopicIDPartition, kafka.Offset, int) ([]byte, compaction.PeerState, error) {
	return nil, compaction.PeerState{}, repair.ErrNoReplica
}

func (nobody) LacksUpTo(_ context.Context, _ kafka.BrokerID, _ kafka.TopicIDPartition, at kafka.Offset) (kafka.Offset, error) {
	return at, repair.ErrNoReplica
}

// Broker is the set of partitions hosted here. Look-ups are safe at any time.
type Broker struct {
	failures failedReplicas

	o     Options
	table atomic.Pointer[table]
	// renamed is the newest image while the table lacks a rename of it, and otherwise nil. It is written under mu.
	renamed atomic.Pointer[meta.Image]
	// settings are the broker's, dynamic ones included.
	settings atomic.Pointer[config.Broker]
	// Doubted are the topics whose settings cannot be obeyed as they are written.
	Doubted InvalidSettings
	// Totals are what producers have written here, and consumers have read.
	Totals partition.Totals
	// FullFollowers is told what each follower's fetch says of its disk.
	FullFollowers partition.FullFollowers
	// Fills is told the same for topics that name groups.
	Fills   *partition.DiskFills
	waiting groupRetentionState
	tiering tieringState
	stater  defaultsReporter
	// assigner gives the open partitions their settings and roles.
	assigner assigner
	// repairer finds and repairs corrupt records. The mutex mu also guards the state of repairer.
	repairer *repair.Repairer

	mu struct {
		sync.Mutex
		next    *meta.Image                         // the newest image that is not reconciled yet
		begun   *meta.Image                         // the newest image that assignments have begun with
		last    *meta.Image                         // the newest image that is reconciled
		changed map[kafka.TopicID]struct{}          // topics that changed since the last reconciled one
		moved   map[kafka.TopicIDPartition]struct{} // partitions that did, of other topics
		all     bool                                // look at every topic: the first image, or a broker setting changed
		done    kafka.Offset                        // the image offset that is reconciled
		waiting []appliedWaiter
		due     dueAssignments

		failed map[kafka.TopicIDPartition]error
		// deleted are topics that the metadata log has deleted and whose
		// directories may still be here.
		deleted map[kafka.TopicID]deletedTopic
		// dropped are partitions of which the metadata log has taken the replica here
		// away, with what their directories are named after.
		dropped map[kafka.TopicIDPartition]string
		// witnesses say which of them are set aside instead.
		witnesses replacedReplicas
		// spares are those that stay until the other replicas have been read.
		spares map[kafka.TopicIDPartition]*retainedState
		// joining are the replicas that moves add here.
		joining map[kafka.TopicIDPartition]*joinState
		// damaged are replicas here that have lost records.
		damaged DamagedReplicas
		// starved are replicas here that follow and have no space.
		starved map[kafka.TopicIDPartition]struct{}
		// closed are in-sync replicas here whose logs do not open.
		closed map[kafka.TopicIDPartition]struct{}
	}
	proposals proposals
	ticking   ticking
	yields    partition.Yields
	yielding  sync.Mutex // held by who adds to yields, and taken before the lock of a partition
	// parked are the spares whose logs are open. They are of the goroutine that reconciles.
	parked                 map[kafka.TopicIDPartition]*partition.Partition
	spareKick, joiningKick chan struct{}

	shed     atomic.Int64 // see ProducerMemory.Forgotten
	strays   atomic.Pointer[strayScan]
	kick     chan struct{}
	isolated atomic.Bool // see Isolate
	// listStays: forgetCached has failed, and said so. It is of the goroutine that reconciles.
	listStays bool
	// setAsideSince: a directory was set aside after the last look for strays.
	setAsideSince atomic.Bool
	readings      readChecks
	// sending and copying bound what replicas copy that are not in sync.
	sending, copying *partition.Throttle
	// newest is the newest metadata that this broker has, which may not be reconciled yet.
	newest atomic.Pointer[meta.Image]
	// forPartitions is what the options of all partitions have in common: ten thousand of them
	// share its functions.
	forPartitions partition.Options
}

// table is immutable: a change makes another one.
type table struct {
	byName ordered.Map[string, *topic]
	byID   ordered.Map[kafka.TopicID, *topic]
}

// topic finds a topic by its id, nil when there is none.
func (t *table) topic(id kafka.TopicID) *topic {
	found, _ := ordered.Get(t.byID, id)
	return found
}

// topic holds the partitions of one topic by index; nil where a partition is not
// open here.
type topic struct {
	name, dir  string
	id         kafka.TopicID
	deleted    bool // and kept
	held       bool // no records are removed
	partitions []*partition.Partition
	hosted     []bool // by index: there is a replica here, open or not
	// gone: the metadata has removed the topic. It is found no more, also while
	// its partitions wait for their end here.
	gone atomic.Bool
}

// New makes a broker without partitions.
func New(o Options) *Broker {
	if o.Followers == nil {
		o.Followers = nobody{}
	}
	if o.Time == nil {
		o.Time = walltime.New(o.Env.Clock, o.Log, false)
	}
	b := &Broker{o: o, kick: make(chan struct{}, 1)}
	b.assigner = assigner{b: b, kick: make(chan struct{}, 1), topics: map[kafka.TopicID]*assignedTopic{}, batch: new(sync.WaitGroup)}
	b.mu.due = newDueAssignments()
	b.proposals.kick = make(chan struct{}, 1)
	b.proposals.mu.of = Proposals{}
	b.settings.Store(o.Config)
	b.strays.Store(&strayScan{err: errNotListed})
	b.repairer = newRepairer(b)
	b.tiering.startsKick, b.tiering.recoveryKick = make(chan struct{}, 1), make(chan struct{}, 1)
	b.parked, b.spareKick = make(map[kafka.TopicIDPartition]*partition.Partition), make(chan struct{}, 1)
	b.mu.joining, b.joiningKick = make(map[kafka.TopicIDPartition]*joinState), make(chan struct{}, 1)
	b.readings.byPartition, b.readings.kick = make(map[kafka.TopicIDPartition]*readCheck), make(chan struct{}, 1)
	b.mu.spares = make(map[kafka.TopicIDPartition]*retainedState)
	b.stater.o, b.stater.kick = &b.o, make(chan struct{}, 1)
	b.sending = partition.NewThrottle(o.Env.Clock, func() int64 { return b.Settings().LeaderThrottle })
	b.copying = partition.NewThrottle(o.Env.Clock, func() int64 { return b.Settings().FollowerThrottle })
	b.Fills = partition.NewDiskFills(o.Dir, func() int { return b.Settings().Growth.GroupsFill })
	b.forPartitions = partition.Options{Self: o.Self, Storage: renewStorage{o.Dir, b}, Clock: o.Env.Clock, Faults: o.Faults,
		Totals: &b.Totals, TierOf: b.tierOf, Evicted: o.Evicted, StartWanted: b.tiering.wakeStarts,
		FullFollowers: &b.FullFollowers, Fills: b.Fills, Listener: o.Listener, ISR: b.propose, Blind: InitialBlindSpot(o.LastRun),
		Ticks: b.ticking.add, Progressed: o.Followers.Progressed, Starved: b.noteStarved, Unreadable: b.repairer.NoteUnreadable,
		Missed: b.noteMissed, SendThrottle: b.sending, CopyThrottle: b.copying, Stamp: o.Time.Stamp, RecordTime: o.Time.RecordTime,
		Failed: b.failures.add,
		Yields: &b.yields, Pace: partition.NewReassignThrottle(o.Env.Clock, func() int64 { return b.Settings().Growth.MoveRate })}.Shared()
	b.table.Store(&table{
		byName: ordered.New[string, *topic](cmp.Compare[string]),
		byID:   ordered.New[kafka.TopicID, *topic](compareTopicIDs),
	})
	b.ticking.of = make(map[*partition.Partition]struct{})
	b.mu.changed = make(map[kafka.TopicID]struct{})
	b.mu.moved = make(map[kafka.TopicIDPartition]struct{})
	b.mu.failed = make(map[kafka.TopicIDPartition]error)
	b.mu.deleted = make(map[kafka.TopicID]deletedTopic)
	b.mu.dropped = make(map[kafka.TopicIDPartition]string)
	b.mu.witnesses = newReplacedReplicas(&b.o)
	b.mu.damaged = make(DamagedReplicas)
	b.mu.starved = make(map[kafka.TopicIDPartition]struct{})
	b.mu.closed = make(map[kafka.TopicIDPartition]struct{})
	b.mu.done = kafka.NoOffset
	return b
}

// Settings are the broker's settings as they are now, dynamic ones included.
func (b *Broker) Settings() *config.Broker { return b.settings.Load() }

// ByName finds a partition by its topic's name. A deleted topic has none.
func (b *Broker) ByName(name string, index kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode) {
	ahead := b.renamed.Load() // see ServedByID
	t, _ := ordered.Get(b.table.Load().byName, name)
	return pick(servedTopic(t, ahead), index, kafka.ErrUnknownTopicOrPartition)
}

// ByID finds a partition by its topic's id, also if that is deleted and kept.
func (b *Broker) ByID(id kafka.TopicID, index kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode) {
	return pick(b.table.Load().topic(id), index, kafka.ErrUnknownTopicID)
}

func pick(t *topic, index kafka.PartitionIndex, unknown kafka.ErrorCode) (*partition.Partition, kafka.ErrorCode) {
	switch {
	case t == nil || t.gone.Load():
		return nil, unknown
	case index < 0 || int(index) >= len(t.partitions):
		return nil, kafka.ErrUnknownTopicOrPartition
	case t.partitions[index] == nil && !t.hosted[index]:
		return nil, kafka.ErrNotLeaderOrFollower
	case t.partitions[index] == nil:
		// Known to the cluster, and its log does not open here.
		return nil, kafka.ErrKafkaStorageError
	}
	return t.partitions[index], kafka.ErrNone
}

// Partitions lists every open partition, those of deleted topics too, ordered by topic name and index. It is for those
// whom somebody has asked for all of them, and for the scrub once a minute.
func (b *Broker) Partitions() []*partition.Partition {
	list, _ := b.from(kafka.TopicPartition{}, math.MaxInt)
	return list
}

// from lists up to n open partitions from a place on, ordered by topic name and index, and
// says where to go on: the zero place after the last one.
func (b *Broker) from(at kafka.TopicPartition, n int) (list []*partition.Partition, next kafka.TopicPartition) {
	for name, t := range ordered.From(b.table.Load().byName, at.Topic) {
		first := 0
		if name == at.Topic {
			first = int(at.Partition)
		}
		for i := first; i < len(t.partitions); i++ {
			if len(list) == n {
				return list, kafka.TopicPartition{Topic: name, Partition: kafka.PartitionIndex(i)}
			}
			if p := t.partitions[i]; p != nil {
				list = append(list, p)
			}
		}
	}
	return list, kafka.TopicPartition{}
}

// Failed lists the partitions whose logs did not open, with the reasons.
func (b *Broker) Failed() map[kafka.TopicIDPartition]error {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := make(map[kafka.TopicIDPartition]error, len(b.mu.failed))
	for k, v := range b.mu.failed {
		out[k] = v
	}
	return out
}

// assignedImage returns the newest image by which a partition may have its role. The last reconciled image may be much
// older. The result is nil until the first reconciliation has ended.
func (b *Broker) assignedImage() *meta.Image {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mu.last == nil {
		return nil
	}
	return b.mu.begun
}

// stateOf is what assignedImage says of a partition.
func (b *Broker) stateOf(id kafka.TopicIDPartition) (*meta.Image, meta.Partition, bool) {
	image := b.assignedImage()
	if image == nil {
		return nil, meta.Partition{}, false
	}
	state, ok := image.Partition(id)
	return image, state, ok
}
