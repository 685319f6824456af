package lifecycle

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/cluster/walltime"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/storage/diskstallsvc"
)

// Quorum is the metadata quorum; *quorum.Quorum is the real one.
type Quorum interface {
	Submit(ctx context.Context, command controller.Command) (controller.Reply, error)
	Image() *meta.Image
	// Leader is the node that leads, NoBroker when none is known.
	Leader() kafka.BrokerID
	// LeaderDead tells that the process of a node is gone: where it led, nobody has
	// to wait for an election timeout.
	LeaderDead(ctx context.Context, node kafka.BrokerID) error
	// LeaderAlive takes LeaderDead back: a process of the node has answered since.
	LeaderAlive(ctx context.Context, node kafka.BrokerID) error
	Describe() quorum.Description
	// Heard is when the member of a node was heard last, zero when it never was.
	Heard(node kafka.BrokerID) time.Time
	ChangeVoters(ctx context.Context, voters []quorum.Voter) error
	// Resign hands the leadership to another voter, if there is one: to one of these, if any are named.
	Resign(ctx context.Context, to ...kafka.BrokerID) error
}

// Peers are the other brokers.
type Peers interface {
	// Do asks a broker something that is answered at once.
	Do(ctx context.Context, broker kafka.BrokerID, key kafka.APIKey, request, response wire.Message) error
	// Beat is Do for what a session depends on. It has a connection of its own.
	Beat(ctx context.Context, broker kafka.BrokerID, key kafka.APIKey, request, response wire.Message) error
	// Watch sees to it that there is a connection to the broker, so that its end is
	// noticed. It never waits.
	Watch(broker kafka.BrokerID)
	// Refused connects anew and reports whether nobody listens there.
	Refused(broker kafka.BrokerID) (bool, error)
	// Probe tries the link to a broker. It waits for some seconds at most.
	Probe(ctx context.Context, broker kafka.BrokerID) (reach.Result, error)
	// Reached tells that a broker is in reach again: connections that are stuck are made anew.
	Reached(broker kafka.BrokerID)
}

// Options are what a Lifecycle is made of. All fields are set.
type Options struct {
	Env    env.Env
	Log    *slog.Logger
	Quorum Quorum
	Peers  Peers
	// Registration is what this broker registers as.
	Registration controller.RegisterBroker
	// Applied is the metadata offset to which the partitions here are brought.
	Applied func() kafka.Offset
	// DiskFull reports whether this broker refuses writes for want of space.
	DiskFull func() bool
	// Disk is how fast the disk here is. It never waits.
	Disk func() diskstallsvc.Reading
	// TurnAway hears when clients are to leave this broker, and when they may come again.
	TurnAway func(bool)
	// Stopped reports whether its directory has stopped: what it had goes to others, as when
	// it leaves. What nobody else has stays here for as long as its session lasts.
	Stopped func() bool
	// Isolated hears when nothing was heard of the controller for a whole session, and
	// when it answers again. It never waits.
	Isolated func(bool)
	// Logs tells what replicas here hold.
	Logs func(*wire.ReplicaLogsRequest) *wire.ReplicaLogsResponse
	// QuietGroups are the partitions of consumer groups that this broker leads and in which no
	// group is rebalancing.
	QuietGroups func() []kafka.TopicPartition
	// Settings are those of the moment.
	Settings func() *config.Broker
	// Time is read for every heartbeat, and hears the median of all clocks. Nil: this broker tells nothing.
	Time *walltime.Clock
	// Yield agrees to the end of a leadership here, or says that this would lose records. It never waits.
	Yield func(controller.Leadership) bool
	// StaleDNS returns the evidence that the name of a broker, which may be this one, has an outdated DNS answer, or
	// "". It may wait for the DNS. If it is nil, names are not examined.
	StaleDNS func(context.Context, kafka.BrokerID) string
	// VoterGone is how long a voter may be away before another member gets its vote; 0: five minutes.
	VoterGone time.Duration
	Faults    Faults
}

// Lifecycle is one broker's part in its cluster.
type Lifecycle struct {
	Delays  SlowBrokerMonitor
	Links   PeerLinks
	Detours BrokenLinkHandler
	Balance LeaderBalancer

	o        Options
	self     kafka.BrokerID
	epoch    atomic.Int64 // of this incarnation; -1: not registered
	sessions sessions
	clocks   clocks
	deaths   deaths
	marks    marks
	leaving  atomic.Bool
	left     atomic.Pointer[beaten] // the last heartbeat of who leaves that was answered
	isolated atomic.Bool            // nothing was heard of the controller for a session
	telling  sync.Mutex             // who tells that it has changed; Options.Isolated runs under it
	// kick asks for a heartbeat now; wake for a look at the sessions; each holds one.
	kick, wake chan struct{}
	failed     chan struct{} // closed: this incarnation is not the broker any more
	failure    atomic.Pointer[error]
}

// New makes a Lifecycle that does nothing yet.
func New(o Options) *Lifecycle {
	signal := func() chan struct{} { return make(chan struct{}, 1) }
	l := &Lifecycle{o: o, self: o.Registration.ID, kick: signal(), wake: signal(), failed: make(chan struct{})}
	l.epoch.Store(-1)
	l.clocks.o = &l.o
	l.Delays.l, l.Detours.l = l, l
	l.Links.o, l.Links.kick, l.Links.mu.tracker = &l.o, signal(), reach.NewTracker(l.self)
	l.Balance.l, l.Balance.changed = l, signal()
	l.sessions.init()
	l.deaths.init(signal)
	l.marks.wanted = make(map[kafka.TopicIDPartition]time.Time)
	return l
}

// Epoch is the broker epoch of this incarnation, -1 before it is registered.
func (l *Lifecycle) Epoch() kafka.BrokerEpoch { return kafka.BrokerEpoch(l.epoch.Load()) }

// IsIsolated reports whether nothing was heard of the controller for a session.
func (l *Lifecycle) IsIsolated() bool { return l.isolated.Load() }

// Failed is closed when this incarnation has to end, because another one has taken
// its place; Err says so.
func (l *Lifecycle) Failed() <-chan struct{} { return l.failed }

// Err is why this incarnation has to end, nil while it has not.
func (l *Lifecycle) Err() error {
	if p := l.failure.Load(); p != nil {
		return *p
	}
	return nil
}

// Refused ends this incarnation: its cluster was founded anew without it, and goes on
// elsewhere.
func (l *Lifecycle) Refused(err error) { l.fail(err) }

func (l *Lifecycle) fail(err error) {
	if l.failure.CompareAndSwap(nil, &err) {
		l.o.Log.Error("this broker is leaving the cluster", "error", err)
		close(l.failed)
	}
}

// Changed tells that the metadata has moved on. It never waits.
func (l *Lifecycle) Changed(delta meta.Delta, image *meta.Image) {
	clock.Signal(l.Balance.changed)
	if len(delta.Brokers()) == 0 {
		return
	}
	clock.Signal(l.deaths.report)
	clock.Signal(l.Links.kick)
	if NeedsHeartbeatNow(image, l.self) {
		clock.Signal(l.kick)
	}
}

// Reconciled tells that the partitions here are what a newer image says. It never
// waits.
func (l *Lifecycle) Reconciled() {
	if HasPendingShutdown(l.o.Quorum.Image()) {
		clock.Signal(l.kick)
	}
}

// Led tells that this node begins to lead the quorum, or ends. It never waits.
func (l *Lifecycle) Led(leading bool, _ kafka.LeaderEpoch) {
	l.sessions.with(func(s *Sessions) { s.Led(leading, l.o.Env.Clock.Now(), l.o.Quorum.Heard) })
	clock.Signal(l.wake)
	clock.Signal(l.kick)
	clock.Signal(l.deaths.report)
	l.sessions.announce()
}

// pauseAsController is pause for work that only the active controller does. On any other node it lasts until that is elected.
func (l *Lifecycle) pauseAsController(ctx context.Context, d time.Duration) bool {
	for {
		leads, changed := l.sessions.leadership()
		if leads {
			return l.pause(ctx, d, nil)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// pause waits for a while, or until something is signalled; false: ctx has ended.
func (l *Lifecycle) pause(ctx context.Context, d time.Duration, signal <-chan struct{}) bool {
	return clock.Wait(ctx, l.o.Env.Clock, d, signal)
}

func (l *Lifecycle) toNext(period time.Duration) time.Duration {
	return clock.ToNext(l.o.Env.Clock, period)
}
