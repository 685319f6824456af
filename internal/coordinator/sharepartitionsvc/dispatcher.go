package sharepartitionsvc

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
)

// Partitions looks up the partitions that this broker serves to clients. *broker.Broker implements it.
type Partitions interface {
	ServedByID(kafka.TopicID, kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode)
}

// Options holds the dependencies of a Dispatcher. All fields must be set, except that Send and Confirm may be nil
// if Run is not called.
type Options struct {
	Self       kafka.BrokerID
	Partitions Partitions
	Groups     *groupsvc.Coordinator
	Image      func() *meta.Image
	Settings   func() *config.Broker
	Send       func(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, request, response wire.Message) error
	Wall       func() kafka.Timestamp // Wall returns the wall-clock time, for example for the timestamps of dead letters.
	Clock      clock.Clock
	Rand       interface{ Uint64() uint64 }
	Log        *slog.Logger
	// Confirm waits, with a timeout, until every setting that was committed before the call is in effect on this
	// broker.
	Confirm func(context.Context) error
	Faults  Faults
}

// Dispatcher serves the share groups that read the partitions of one broker. It is safe for concurrent use.
type Dispatcher struct {
	o             Options
	began         time.Time
	clockID       int64 // clockID is a random, nonzero id of the monotonic clock that counts from `began`.
	kick          chan struct{}
	decisionAdded chan struct{} // decisionAdded is signalled when a decision starts to wait for confirmed settings.

	mu          sync.Mutex
	sessions    map[sessionKey]*session
	groups      map[string]*group
	partitions  map[partitionKey]*sharePartition
	lastHolder  sharepartition.Holder // lastHolder is the lock holder id that was given to the newest session.
	memberships int                   // memberships is the total number of partitions in all sessions.
	heldBytes   int                   // heldBytes is the size of the records in responses that have not been sent yet.
	stopping    bool
	alarms      alarms
	outbox      outbox
	decisions   []pendingDecision // decisions wait for the next confirmation of the group settings.
	// confirmedAt is when the last successful confirmation of the settings was requested, or 0 if there was none.
	confirmedAt    kafka.Timestamp
	initPoints     initPointCache
	recentlyClosed closedSessions
	reservations   []*localReservation
	reserved       map[sessionKey][]remoteReservation // reserved holds the reservations of consumers that other brokers have requested.
	// releaseTasks are the requests that end this broker's reservations of consumers on the other brokers.
	releaseTasks []*Task
	wakes        []func() // wakes are callbacks that unlock calls after it has released mu.
}

// New returns a Dispatcher without sessions.
func New(o Options) *Dispatcher {
	return &Dispatcher{o: o, began: o.Clock.Now(), kick: make(chan struct{}, 1), decisionAdded: make(chan struct{}, 1),
		sessions: map[sessionKey]*session{}, groups: map[string]*group{}, partitions: map[partitionKey]*sharePartition{},
		outbox: outbox{inFlight: map[route]int{}}, reserved: map[sessionKey][]remoteReservation{}, clockID: int64(o.Rand.Uint64()>>1) | 1}
}

// Stopping notifies the Dispatcher that this broker is about to close its connections. Locks that end from then on
// do not count as failed deliveries.
func (d *Dispatcher) Stopping() {
	d.mu.Lock()
	defer d.unlock()
	d.stopping = true
}

// Sessions returns the number of open share sessions.
func (d *Dispatcher) Sessions() int {
	d.mu.Lock()
	defer d.unlock()
	return len(d.sessions)
}

func (d *Dispatcher) unlock() {
	wakes := d.wakes
	d.wakes = nil
	d.mu.Unlock()
	for _, wake := range wakes {
		wake()
	}
}

func (d *Dispatcher) wakeRunLoop() { clock.Signal(d.kick) }

// now returns the time on the Dispatcher's monotonic clock, in milliseconds. The result is never 0.
func (d *Dispatcher) now() kafka.Timestamp { return 1 + millis(d.o.Clock.Since(d.began)) }

// clockReading returns the current time for storing or restoring a share-partition state.
func (d *Dispatcher) clockReading() sharepartition.ClockReading {
	return sharepartition.ClockReading{Clock: d.clockID, Now: d.now()}
}

func millis(d time.Duration) kafka.Timestamp { return kafka.Timestamp(d.Milliseconds()) }

// group holds the settings and other data that all share-partitions of one share group have in common on this
// broker.
type group struct {
	name  string
	users int // users is the number of the group's share-partitions in memory.

	warnAfter kafka.Timestamp // warnAfter is the earliest time for the next warning about expired locks.

	settings    config.ShareGroup
	limits      sharepartition.Limits // limits is derived from settings.
	imageOffset kafka.Offset          // imageOffset is the offset of the metadata image from which settings was computed.
	broker      *config.Broker
}

func (d *Dispatcher) settingsOf(g *group) *config.ShareGroup {
	if image, b := d.o.Image(), d.o.Settings(); image.Offset() != g.imageOffset || b != g.broker {
		g.settings, g.imageOffset, g.broker = b.ShareGroupInForce(image.Config(meta.GroupResource(g.name))), image.Offset(), b
		g.limits = limitsOf(&g.settings)
	}
	return &g.settings
}

func limitsOf(s *config.ShareGroup) sharepartition.Limits {
	return sharepartition.Limits{Deliveries: s.DeliveryLimit, InFlight: s.InFlightLimit, Lock: millis(s.LockDuration),
		Backoff: sharepartition.Backoff{First: millis(s.Backoff), Max: millis(s.BackoffMax)}}
}
