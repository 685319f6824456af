package dispatch

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/coord"
	"holdfast/internal/coordinator/queue"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
)

// Partitions are those of this broker that clients reach; *broker.Broker is the real one.
type Partitions interface {
	ServedByID(kafka.TopicID, kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode)
}

// Options are what a dispatcher is made of. All fields are set, but for Send and Confirm where it does not Run.
type Options struct {
	Self       kafka.BrokerID
	Partitions Partitions
	Groups     *coord.Coordinator
	Image      func() *meta.Image
	Settings   func() *config.Broker
	Send       func(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, request, response wire.Message) error
	Wall       func() kafka.Timestamp // dates dead letters
	Clock      clock.Clock
	Rand       interface{ Uint64() uint64 }
	Log        *slog.Logger
	// Confirm waits, for a bounded time, until every setting is in effect here that was committed before the call.
	Confirm func(context.Context) error
	Faults  Faults
}

// Dispatcher serves the share groups that read the partitions of one broker. It is safe for concurrent use.
type Dispatcher struct {
	o         Options
	began     time.Time
	clock     int64 // names the time that passes since then
	kick      chan struct{}
	undecided chan struct{} // decisions has grown

	mu         sync.Mutex
	sessions   map[sessionKey]*session
	groups     map[string]*group
	partitions map[partitionKey]*sharePartition
	holders    queue.Holder // the last one that was given
	seats      int          // of all sessions
	held       int          // bytes of records in replies that have not left
	stopping   bool
	alarms     alarms
	outbox     outbox
	decisions  []decision      // that wait for the next confirmation
	confirmed  kafka.Timestamp // when the last one that has come was asked for; 0: none has
	arrivals   arrivals
	leavers    leavers
	solos      []*solo
	reserved   map[sessionKey][]reservation // by other brokers
	farewells  []*Errand                    // that end this broker's reservations
	wakes      []func()                     // are called when mu is released
}

// New makes a dispatcher without sessions.
func New(o Options) *Dispatcher {
	return &Dispatcher{o: o, began: o.Clock.Now(), kick: make(chan struct{}, 1), undecided: make(chan struct{}, 1),
		sessions: map[sessionKey]*session{}, groups: map[string]*group{}, partitions: map[partitionKey]*sharePartition{},
		outbox: outbox{underWay: map[route]int{}}, reserved: map[sessionKey][]reservation{}, clock: int64(o.Rand.Uint64()>>1) | 1}
}

// Stopping tells that this broker is about to close its connections. That is no failure of their workers.
func (d *Dispatcher) Stopping() {
	d.mu.Lock()
	defer d.unlock()
	d.stopping = true
}

// Sessions is how many are open.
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

func (d *Dispatcher) poke() { clock.Signal(d.kick) }

// now is in milliseconds, passes evenly, and is never 0.
func (d *Dispatcher) now() kafka.Timestamp { return 1 + millis(d.o.Clock.Since(d.began)) }

// moment is now, for a state. It names no clock while a broker may be there that could not read pauses.
func (d *Dispatcher) moment() queue.Moment {
	if d.o.Image().FeatureLevel() < meta.LevelPauses {
		return queue.Moment{Now: d.now()}
	}
	return queue.Moment{Clock: d.clock, Now: d.now()}
}

func millis(d time.Duration) kafka.Timestamp { return kafka.Timestamp(d.Milliseconds()) }

// group is what the share-partitions of one group have in common.
type group struct {
	name  string
	users int // share-partitions

	warnAfter kafka.Timestamp // of locks that expire

	inForce config.ShareGroup
	limits  queue.Limits // of inForce
	image   kafka.Offset // of the metadata that inForce is from
	broker  *config.Broker
}

func (d *Dispatcher) settingsOf(g *group) *config.ShareGroup {
	if image, b := d.o.Image(), d.o.Settings(); image.Offset() != g.image || b != g.broker {
		g.inForce, g.image, g.broker = b.ShareGroupInForce(image.Config(meta.GroupResource(g.name))), image.Offset(), b
		g.limits = limitsOf(&g.inForce)
	}
	return &g.inForce
}

func limitsOf(s *config.ShareGroup) queue.Limits {
	return queue.Limits{Deliveries: s.DeliveryLimit, InFlight: s.InFlightLimit, Lock: millis(s.LockDuration),
		Backoff: queue.Backoff{First: millis(s.Backoff), Most: millis(s.BackoffMax)}}
}
