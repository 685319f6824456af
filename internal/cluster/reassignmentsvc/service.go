package reassignmentsvc

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// planInterval is the time between two planning passes. The deletion of a topic, or any metadata change while
	// partitions are being reassigned, starts the next pass earlier, but not before minPlanPause.
	planInterval = time.Second
	minPlanPause = 50 * time.Millisecond
	// commandTimeout is the timeout of one controller command.
	commandTimeout = 5 * time.Second
)

// Quorum gives access to the cluster metadata. *quorum.Quorum is the production implementation.
type Quorum interface {
	Image() *meta.Image
	Describe() quorum.Description
	Submit(ctx context.Context, command controller.Command) (controller.Reply, error)
}

// Options holds the dependencies of a Service. All fields are required.
type Options struct {
	Self   kafka.BrokerID
	Quorum Quorum
	Clock  clock.Clock
	Log    *slog.Logger
	// Config holds the settings from this node's configuration file.
	Config *config.Broker
	// Time returns the cluster time. If it returns an error, nothing may be deleted by age.
	Time func() (kafka.Timestamp, error)
	// Disk fetches the disk report of a broker, which may be the local broker. If `sizes` is true, the report
	// includes the size of each replica.
	Disk func(ctx context.Context, id kafka.BrokerID, sizes bool) (*reassignment.Disk, error)
	// Load fetches the load report of a broker, which may be the local broker.
	Load func(ctx context.Context, id kafka.BrokerID) (*loadmeter.Report, error)
}

// Service runs planned reassignments and purges deleted topics while its node is the active controller. It is safe
// for concurrent use.
type Service struct {
	o              Options
	changed        chan struct{}
	moving         atomic.Bool   // moving is true if the last planning pass found reassignment work.
	statusLock     chan struct{} // statusLock serializes status requests, because each computes a whole plan.
	mu             sync.Mutex
	scheduler      Scheduler
	summary        atomic.Pointer[Summary]
	cachedSettings atomic.Pointer[settingsCache]
	lastFigures    atomic.Pointer[datedFigures]
}

// settingsCache holds the settings resolved from one metadata image, so that they are not resolved again in every
// planning pass.
type settingsCache struct {
	from   *meta.Image
	growth config.Growth
}

// New returns a Service, which does nothing until Run is called.
func New(o Options) *Service {
	return &Service{o: o, changed: make(chan struct{}, 1), statusLock: make(chan struct{}, 1)}
}

// Changed notifies the service of a metadata change. It never blocks.
func (m *Service) Changed(delta meta.Delta) {
	// While no reassignment is pending, topic changes such as creations do not wake the service. A deletion does, because
	// a client can fill the cluster with empty deleted topics within planInterval.
	if !m.moving.Load() && len(delta.TopicIDs()) > 0 && !deletesTopic(delta) {
		return
	}
	clock.Signal(m.changed)
}

// deletesTopic reports whether the metadata change deletes a topic, and keeps it for an undelete.
func deletesTopic(delta meta.Delta) bool {
	return slices.ContainsFunc(delta.TopicIDs(), func(id kafka.TopicID) bool {
		t := delta.To().TopicByID(id)
		return t != nil && t.Deleted != nil && delta.From().Served().TopicByID(id) != nil
	})
}

// Run performs planning passes until ctx ends, whenever this node is the active controller.
func (m *Service) Run(ctx context.Context) {
	for clock.Wait(ctx, m.o.Clock, clock.ToNext(m.o.Clock, planInterval), m.changed) {
		if !m.IsController() {
			m.reset()
			continue
		}
		began := m.o.Clock.Now()
		m.runPass(ctx)
		// Pause for twice as long as the pass took, so that the controller of a large cluster spends at most a
		// third of its time planning.
		if m.moving.Load() {
			clock.Wait(ctx, m.o.Clock, max(minPlanPause, 2*min(m.o.Clock.Since(began), commandTimeout)), nil)
		} else if m.o.Quorum.Image().DeletedTotals().Topics > 0 {
			clock.Wait(ctx, m.o.Clock, minPlanPause, nil)
		}
	}
}

// IsController reports whether this node is the active controller.
func (m *Service) IsController() bool { return m.o.Quorum.Describe().Leader == m.o.Self }

// Summary returns the result of the last planning pass. It is nil unless this node is the active controller and has
// completed a pass.
func (m *Service) Summary() *Summary { return m.summary.Load() }

func (m *Service) reset() {
	m.summary.Store(nil)
	m.moving.Store(false)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.scheduler = Scheduler{}
}

// input returns the planner's input for the current metadata, without disk reports.
func (m *Service) input() reassignment.Input {
	m.mu.Lock()
	defer m.mu.Unlock()
	image := m.o.Quorum.Image()
	in := m.scheduler.Observe(image, m.settings(image), m.o.Clock.Now())
	in.Arrived = maps.Clone(in.Arrived)
	return in
}

// settings resolves the planner's settings from the metadata image itself, because the settings that this broker
// has applied may lag behind the image.
func (m *Service) settings(image *meta.Image) config.Growth {
	if r := m.cachedSettings.Load(); r != nil && r.from == image {
		return r.growth
	}
	r := &settingsCache{image, policy.Settings(m.o.Config, m.o.Self, image).Growth}
	m.cachedSettings.Store(r)
	return r.growth
}

func (m *Service) runPass(ctx context.Context) {
	in := m.input()
	if m.checkIfDue(ctx, in) {
		in = m.input()
	}
	if m.moving.Store(reassignment.HasWork(in)); m.moving.Load() && m.resumePlan(ctx, in.Image) {
		return
	}
	disks, figures := m.wantedReports(ctx, in.Image)
	// Read the metadata again, because collecting the disk reports took time.
	s := View{Input: m.input(), Now: m.o.Clock.Now()}
	s.Disks = disks
	// Work appeared in the meantime, and the disk reports may lack replica sizes. Leave the planning to the next
	// pass.
	if reassignment.HasWork(s.Input) && !m.moving.Load() {
		m.moving.Store(true)
		return
	}
	if figures != nil {
		s.Traffic, _ = m.traffic(s.Input, figures)
	}
	if now, err := m.o.Time(); err == nil {
		s.Time = now
	}
	for _, v := range m.o.Quorum.Describe().Voters {
		s.Voters = append(s.Voters, v.Node)
	}
	plan := planOf(s.Input)
	m.summary.Store(summaryOf(s.Input, plan))
	m.mu.Lock()
	commands := m.scheduler.commands(s, plan)
	m.mu.Unlock()
	for _, command := range commands {
		m.submit(ctx, s, command)
	}
}

// resumePlan starts the next reassignments of the last plan. It returns false if there is no such plan or the plan
// is out of date.
func (m *Service) resumePlan(ctx context.Context, image *meta.Image) bool {
	m.mu.Lock()
	hasPlan := m.scheduler.hasPlan(m.o.Clock.Now())
	m.mu.Unlock()
	if !hasPlan {
		return false
	}
	disks := m.disks(ctx, image, false)
	s := View{Input: m.input(), Now: m.o.Clock.Now()}
	s.Disks = disks
	m.mu.Lock()
	plan, commands := m.scheduler.resume(s)
	m.mu.Unlock()
	if plan == nil {
		return false
	}
	summary := *m.summary.Load()
	summary.Running, summary.Planned = len(plan.Running), len(plan.Moves)
	m.summary.Store(&summary)
	for _, command := range commands {
		m.submit(ctx, s, command)
	}
	return true
}

// wantedReports fetches only the reports that this pass needs. The figures are nil unless partitions are being
// reassigned.
func (m *Service) wantedReports(ctx context.Context, image *meta.Image) (map[kafka.BrokerID]*reassignment.Disk, *datedFigures) {
	if m.moving.Load() {
		return m.disksAndFigures(ctx, image)
	}
	return m.wantedDisks(ctx, image), nil
}

// wantedDisks fetches the disk reports for a pass without reassignments. It requests replica sizes only if a deleted
// topic may have to be purged for space.
func (m *Service) wantedDisks(ctx context.Context, image *meta.Image) map[kafka.BrokerID]*reassignment.Disk {
	hasDeleted := image.DeletedTotals().Topics > 0
	if !hasDeleted && !image.Served().HasRemovedSettings() {
		return m.disksOfLeavers(ctx, image)
	}
	disks := m.disks(ctx, image, false)
	for _, d := range disks {
		if hasDeleted && d.MayPurge(m.settings(image)) {
			return m.disks(ctx, image, true)
		}
	}
	return disks
}

// disksOfLeavers fetches the disk reports of the brokers that are being decommissioned. It returns nil if there are
// none.
func (m *Service) disksOfLeavers(ctx context.Context, image *meta.Image) map[kafka.BrokerID]*reassignment.Disk {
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

// submit sends a command to the controller and records the result. A failed command is planned again in the next
// pass.
func (m *Service) submit(ctx context.Context, s View, command controller.Command) {
	if !m.IsController() { // The command would be forwarded to the new controller, which has its own plan.
		return
	}
	ctx, cancel := clock.Within(ctx, m.o.Clock, commandTimeout)
	defer cancel()
	reply, err := m.o.Quorum.Submit(ctx, command)
	if err != nil {
		m.o.Log.Debug("a step of the planner failed", "step", fmt.Sprintf("%T", command), "error", err)
		return
	}
	m.mu.Lock()
	m.scheduler.Done(s, command, reply)
	m.mu.Unlock()
	m.logResult(command, reply)
}

func (m *Service) logResult(command controller.Command, reply controller.Reply) {
	switch c := command.(type) {
	case controller.StartReassignments:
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
	case controller.ReleaseSettings:
		for _, r := range reply.Topics {
			m.o.Log.Warn("removed settings no longer keep records", "topic", r.Name, "settings", r.Configs, "nearly_full_brokers", c.Full)
		}
	case controller.PurgeTopics:
		for _, r := range reply.Topics {
			if r.Code == kafka.ErrNone {
				m.o.Log.Info("a deleted topic is purged", "topic", r.Name, "topic_id", r.ID, "reason", c.Reason)
			}
		}
	}
}
