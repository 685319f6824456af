package mirrorsvc

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/partition"
)

const (
	// requestTimeout is the timeout for one request to a source or to another broker, and for one controller
	// command.
	requestTimeout = 20 * time.Second
	// maintenanceEvery is how often the service checks which node is the active controller, and which partitions
	// must be trimmed or reported as diverged.
	maintenanceEvery = time.Second
)

// Quorum gives access to the cluster metadata and the controller. *quorum.Quorum is the production implementation.
type Quorum interface {
	Image() *meta.Image
	Describe() quorum.Description
	Submit(ctx context.Context, command controller.Command) (controller.Reply, error)
}

// Options holds the dependencies of a Service. All fields except Faults are required.
type Options struct {
	Self   kafka.BrokerID
	Clock  clock.Clock
	Log    *slog.Logger
	Config *config.Broker
	Quorum Quorum
	Broker *broker.Broker
	Groups *groupsvc.Coordinator
	Send   peer.Send
	// Schemas is the schema registry of this cluster.
	Schemas schemacopy.Registry
	// Clean asks the log cleaner to consider a replica for compaction again.
	Clean func(*partition.Partition)
	// Open creates the Source of a link from the link's properties. It does not connect.
	Open func(properties []config.Setting) (Source, error)
	// Restored opens the restore point that the link of a restore reads from.
	Restored func(link string) (Records, error)
	// IsStoreFailing reports whether this broker's latest attempt to use the archive's store has failed.
	IsStoreFailing func() bool
	// Faults selects bugs to inject. It is the zero value except in tests.
	Faults Faults
}

// Service runs the mirror links on one broker. It is safe for concurrent use.
type Service struct {
	o           Options
	changed     chan struct{}
	digestSlots chan struct{} // digestSlots is a semaphore that limits concurrent comparisons, because each holds megabytes.
	// saveSlot is a lock for saving late records. Its one element is the unfinished task of the previous call, or
	// nil.
	saveSlot chan *saveTask
	copying  atomic.Pointer[copyingLinks]
	gate     evictionGate

	mu          sync.Mutex
	sources     map[string]Source
	copiers     map[string]*copier
	controllers map[string]*linkController // empty unless this node is the active controller
}

// New returns a Service. Copying starts when Run is called.
func New(o Options) *Service {
	savings := make(chan *saveTask, 1)
	savings <- nil
	return &Service{o: o, saveSlot: savings, changed: make(chan struct{}, 1), digestSlots: make(chan struct{}, 2),
		sources: map[string]Source{}, copiers: map[string]*copier{}, controllers: map[string]*linkController{}}
}

// Reconciled notifies the service that this broker's partitions have been updated to newer metadata. It never
// blocks.
func (s *Service) Reconciled() { clock.Signal(s.changed) }

// source returns the Source of the named link, and opens it on first use. A failure is not cached, so the files
// that the link's settings name are read again on the next call.
func (s *Service) source(name string) (Source, error) {
	s.mu.Lock()
	open := s.sources[name]
	s.mu.Unlock()
	if open != nil {
		return open, nil
	}
	properties := s.o.Config.Link(name)
	if len(properties) == 0 {
		return nil,
			mirrorsource.Errorf(mirrorsource.NoSettings, "broker %d has no link %q: set %s%[2]s.%[4]s on every broker and controller, "+
				"and restart them one by one", s.o.Self, name, config.LinkPrefix, config.LinkServers)
	}
	open, err := s.o.Open(properties)
	if err != nil {
		return nil, mirrorsource.Errorf(mirrorsource.NoSettings, "the settings of link %s on broker %d: %v", name, s.o.Self, err)
	}
	s.mu.Lock()
	first := s.sources[name]
	if first == nil {
		s.sources[name] = open
	}
	s.mu.Unlock()
	if first != nil {
		open.Close()
		return first, nil
	}
	return open, nil
}

func (s *Service) closeSources() {
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.sources))
	s.mu.Unlock()
	for _, open := range all {
		open.Close()
	}
}

func (s *Service) copier(name string) *copier {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.copiers[name]
}

func (s *Service) controllerOf(name string) *linkController {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.controllers[name]
}

func (s *Service) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return clock.Within(ctx, s.o.Clock, requestTimeout)
}

// submit sends a command to the controller, and waits until this broker has applied the resulting metadata.
func (s *Service) submit(ctx context.Context, command controller.Command) (controller.Reply, error) {
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	reply, err := s.o.Quorum.Submit(ctx, command)
	if err != nil {
		return reply, err
	}
	return reply, s.o.Broker.AwaitApplied(ctx, reply.Offset)
}

// mirrorsOf returns the topics that the named link is currently copying.
func mirrorsOf(image *meta.Image, name string) (list []*meta.Topic) {
	for t := range image.TopicsOf(name) {
		if t.Deleted == nil && t.Mirror.IsCopying() && !t.Mirror.IsAttached() {
			list = append(list, t)
		}
	}
	return list
}
