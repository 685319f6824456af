package mirror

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
	"holdfast/internal/coordinator/coord"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/copying/source"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/partition"
)

const (
	// askLimit bounds one question to a source, or to another broker, and one command.
	askLimit = 20 * time.Second
	// lookEvery is how often the service looks who is the controller, and what has to be trimmed or reported.
	lookEvery = time.Second
)

// Quorum is the metadata; *quorum.Quorum is the real one.
type Quorum interface {
	Image() *meta.Image
	Describe() quorum.Description
	Submit(ctx context.Context, command controller.Command) (controller.Reply, error)
}

// Options are what a service is made of. All are set.
type Options struct {
	Self   kafka.BrokerID
	Clock  clock.Clock
	Log    *slog.Logger
	Config *config.Broker
	Quorum Quorum
	Broker *broker.Broker
	Groups *coord.Coordinator
	Send   peer.Send
	// Schemas is the registry of this cluster.
	Schemas schemacopy.Registry
	// Clean has the cleaner look at a replica again.
	Clean func(*partition.Partition)
	// Open makes the source of a link from its properties. It does not connect.
	Open func(properties []config.Setting) (Source, error)
	// Restored is the source of the link of a restore.
	Restored func(link string) (Records, error)
	// Faults is zero, except in tests.
	Faults Faults
}

// Service is the links of one broker. It is safe for concurrent use.
type Service struct {
	o       Options
	changed chan struct{}
	digests chan struct{} // the turns of those who compare: each holds megabytes
	savings chan *saving  // the turn of who saves late records, with what the last has left
	copying atomic.Pointer[copyingLinks]

	mu      sync.Mutex
	sources map[string]Source
	copiers map[string]*copier
	keepers map[string]*keeper // on the active controller
}

// New makes one that copies nothing until it runs.
func New(o Options) *Service {
	savings := make(chan *saving, 1)
	savings <- nil
	return &Service{o: o, savings: savings, changed: make(chan struct{}, 1), digests: make(chan struct{}, 2), sources: map[string]Source{},
		copiers: map[string]*copier{}, keepers: map[string]*keeper{}}
}

// Reconciled tells that the partitions here have become what newer metadata says. It never waits.
func (s *Service) Reconciled() { clock.Signal(s.changed) }

// source is that of a link. Files that it needs are read again after a failure.
func (s *Service) source(name string) (Source, error) {
	s.mu.Lock()
	open := s.sources[name]
	s.mu.Unlock()
	if open != nil {
		return open, nil
	}
	properties := s.o.Config.Link(name)
	if len(properties) == 0 {
		return nil, source.Errorf(source.NoSettings, "broker %d has no link %q: set %s%[2]s.%[4]s on every broker and controller, "+
			"and restart them one by one", s.o.Self, name, config.LinkPrefix, config.LinkServers)
	}
	open, err := s.o.Open(properties)
	if err != nil {
		return nil, source.Errorf(source.NoSettings, "the settings of link %s on broker %d: %v", name, s.o.Self, err)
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

func (s *Service) keeper(name string) *keeper {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.keepers[name]
}

func (s *Service) within(ctx context.Context) (context.Context, context.CancelFunc) {
	return clock.Within(ctx, s.o.Clock, askLimit)
}

// submit has the controller decide, and waits until this broker has made the change.
func (s *Service) submit(ctx context.Context, command controller.Command) (controller.Reply, error) {
	ctx, cancel := s.within(ctx)
	defer cancel()
	reply, err := s.o.Quorum.Submit(ctx, command)
	if err != nil {
		return reply, err
	}
	return reply, s.o.Broker.AwaitApplied(ctx, reply.Offset)
}

// mirrorsOf lists the topics that a link copies now.
func mirrorsOf(image *meta.Image, name string) (list []*meta.Topic) {
	for t := range image.TopicsOf(name) {
		if t.Deleted == nil && t.Mirror.IsCopying() {
			list = append(list, t)
		}
	}
	return list
}
