package mover

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/planner"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// lookEvery is the pause between two looks. While partitions move, a change of the metadata ends it after restMin.
	lookEvery = time.Second
	restMin   = 50 * time.Millisecond
	// commandWait bounds one command.
	commandWait = 5 * time.Second
)

// Quorum is the metadata; *quorum.Quorum is the real one.
type Quorum interface {
	Image() *meta.Image
	Describe() quorum.Description
	Submit(ctx context.Context, command controller.Command) (controller.Reply, error)
}

// Options are what a mover is made of. All are set.
type Options struct {
	Self   kafka.BrokerID
	Quorum Quorum
	Clock  clock.Clock
	Log    *slog.Logger
	// Config holds the settings of this node's file.
	Config *config.Broker
	// Time is that of the cluster. With an error nothing may be deleted by it.
	Time func() (kafka.Timestamp, error)
	// Disk asks a broker, this one too. sizes asks for the bytes of each replica as well.
	Disk func(ctx context.Context, id kafka.BrokerID, sizes bool) (*planner.Disk, error)
}

// Mover acts while its node is the active controller. It is safe for concurrent use.
type Mover struct {
	o       Options
	changed chan struct{}
	moving  atomic.Bool   // the last look found something to move
	asking  chan struct{} // the turn of those who ask for a status: each costs a whole plan
	mu      sync.Mutex
	course  Course
	outlook atomic.Pointer[Outlook]
	read    atomic.Pointer[readSettings]
}

// readSettings saves reading them at every look.
type readSettings struct {
	from   *meta.Image
	growth config.Growth
}

// New makes one that does nothing until it runs.
func New(o Options) *Mover {
	return &Mover{o: o, changed: make(chan struct{}, 1), asking: make(chan struct{}, 1)}
}

// Changed tells that the metadata has. It never waits.
func (m *Mover) Changed(delta meta.Delta) {
	if !m.moving.Load() && len(delta.TopicIDs()) > 0 { // who only creates topics does not wake it
		return
	}
	clock.Signal(m.changed)
}

// Run looks again and again until ctx ends.
func (m *Mover) Run(ctx context.Context) {
	for clock.Wait(ctx, m.o.Clock, clock.ToNext(m.o.Clock, lookEvery), m.changed) {
		if !m.Leads() {
			m.forget()
			continue
		}
		began := m.o.Clock.Now()
		m.look(ctx)
		if m.moving.Load() { // a large cluster's controller spends at most a third of its time on plans
			clock.Wait(ctx, m.o.Clock, max(restMin, 2*min(m.o.Clock.Since(began), commandWait)), nil)
		}
	}
}

// Leads reports whether this node is the active controller.
func (m *Mover) Leads() bool { return m.o.Quorum.Describe().Leader == m.o.Self }

// Outlook is nil unless this node is the active controller, and has looked.
func (m *Mover) Outlook() *Outlook { return m.outlook.Load() }

func (m *Mover) forget() {
	m.outlook.Store(nil)
	m.moving.Store(false)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.course = Course{}
}

// input is the cluster as it is, without disks.
func (m *Mover) input() planner.Input {
	m.mu.Lock()
	defer m.mu.Unlock()
	image := m.o.Quorum.Image()
	in := m.course.Watch(image, m.settings(image), m.o.Clock.Now())
	in.Arrived = maps.Clone(in.Arrived)
	return in
}

// settings come from the image itself: those of this broker may be behind it.
func (m *Mover) settings(image *meta.Image) config.Growth {
	if r := m.read.Load(); r != nil && r.from == image {
		return r.growth
	}
	r := &readSettings{image, policy.Settings(m.o.Config, m.o.Self, image).Growth}
	m.read.Store(r)
	return r.growth
}

func (m *Mover) look(ctx context.Context) {
	in := m.input()
	if in.Image.FeatureLevel() < meta.LevelMoves {
		return
	}
	if m.moving.Store(planner.HasWork(in)); m.moving.Load() && m.goOn(ctx, in.Image) {
		return
	}
	disks := m.wantedDisks(ctx, in.Image)
	s := Sight{Input: m.input(), Now: m.o.Clock.Now()} // the reports have taken time
	s.Disks = disks
	if planner.HasWork(s.Input) && !m.moving.Load() { // it would be planned without sizes
		m.moving.Store(true)
		return
	}
	if now, err := m.o.Time(); err == nil {
		s.Time = now
	}
	for _, v := range m.o.Quorum.Describe().Voters {
		s.Voters = append(s.Voters, v.Node)
	}
	plan := planOf(s.Input)
	m.outlook.Store(outlookOf(s.Input, plan))
	m.mu.Lock()
	commands := m.course.commands(s, plan)
	m.mu.Unlock()
	for _, command := range commands {
		m.submit(ctx, s, command)
	}
}

// goOn begins the next moves of the last plan. It is false where that does not serve any more.
func (m *Mover) goOn(ctx context.Context, image *meta.Image) bool {
	m.mu.Lock()
	hasPlan := m.course.hasPlan(m.o.Clock.Now())
	m.mu.Unlock()
	if !hasPlan {
		return false
	}
	disks := m.disks(ctx, image, false)
	s := Sight{Input: m.input(), Now: m.o.Clock.Now()}
	s.Disks = disks
	m.mu.Lock()
	plan, commands := m.course.resume(s)
	m.mu.Unlock()
	if plan == nil {
		return false
	}
	outlook := *m.outlook.Load()
	outlook.Running, outlook.Planned = len(plan.Running), len(plan.Moves)
	m.outlook.Store(&outlook)
	for _, command := range commands {
		m.submit(ctx, s, command)
	}
	return true
}

// wantedDisks asks for as little as this look needs.
func (m *Mover) wantedDisks(ctx context.Context, image *meta.Image) map[kafka.BrokerID]*planner.Disk {
	if m.moving.Load() {
		return m.disks(ctx, image, true)
	}
	if image.DeletedVolume().Topics == 0 {
		return m.disksOfLeavers(ctx, image)
	}
	disks := m.disks(ctx, image, false)
	for _, d := range disks {
		if d.MayPurge(m.settings(image)) {
			return m.disks(ctx, image, true)
		}
	}
	return disks
}

// disksOfLeavers is nil where nobody leaves.
func (m *Mover) disksOfLeavers(ctx context.Context, image *meta.Image) map[kafka.BrokerID]*planner.Disk {
	var leavers []*meta.Broker
	for d := range image.Departures() {
		if b := image.Broker(d.Broker); b != nil && d.Stage == meta.Leaving {
			leavers = append(leavers, b)
		}
	}
	if len(leavers) == 0 {
		return nil
	}
	return m.disksOf(ctx, leavers, false)
}

// submit carries a command out. What fails is planned again at the next look.
func (m *Mover) submit(ctx context.Context, s Sight, command controller.Command) {
	if !m.Leads() { // it would be forwarded, and the new controller has a plan of its own
		return
	}
	ctx, cancel := clock.Within(ctx, m.o.Clock, commandWait)
	defer cancel()
	reply, err := m.o.Quorum.Submit(ctx, command)
	if err != nil {
		m.o.Log.Debug("a step of the planner failed", "step", fmt.Sprintf("%T", command), "error", err)
		return
	}
	m.mu.Lock()
	m.course.Done(s, command, reply)
	m.mu.Unlock()
	m.say(command, reply)
}

func (m *Mover) say(command controller.Command, reply controller.Reply) {
	switch c := command.(type) {
	case controller.StartMoves:
		for i, r := range reply.Partitions {
			switch move := c.Moves[i]; {
			case r.Code != kafka.ErrNone:
				m.o.Log.Debug("a planned move was refused", "topic", r.Topic, "partition", r.Partition, "reason", r.Message)
			case move.To == nil:
				m.o.Log.Info("a move is cancelled", "topic", r.Topic, "partition", r.Partition)
			default:
				m.o.Log.Info("a partition moves", "topic", r.Topic, "partition", r.Partition, "to", move.To, "cause", move.Cause.String())
			}
		}
	case controller.SetBalancing:
		m.o.Log.Info("the balance of the cluster has ended")
	case controller.UnregisterBroker:
		m.o.Log.Info("a decommissioned broker has stopped, and is removed from the cluster", "broker", c.Broker)
	case controller.PurgeTopics:
		for _, r := range reply.Topics {
			if r.Code == kafka.ErrNone {
				m.o.Log.Info("a deleted topic is purged", "topic", r.Name, "topic_id", r.ID, "reason", c.Reason)
			}
		}
	}
}
