package archivesvc

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/copying/restoresvc"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/objects"
)

const (
	// requestTimeout limits one request to another broker, and one command to the controller.
	requestTimeout = 20 * time.Second
	// pollInterval is how often each background loop checks for work.
	pollInterval = time.Second
)

// scaledPause returns the pause between two scans of `partitions` partitions. Above 1,000 partitions, the pause
// grows linearly. The work being polled also takes longer with more partitions, so with a fixed pause the total
// cost of scanning would be quadratic.
func scaledPause(pause time.Duration, partitions int) time.Duration {
	return max(pause, pause*time.Duration(partitions)/1000)
}

// Options are the dependencies of a Service. All fields except Faults are required.
type Options struct {
	Self     kafka.BrokerID
	Env      env.Env
	Log      *slog.Logger
	Quorum   mirrorsvc.Quorum
	Broker   *broker.Broker
	Groups   *groupsvc.Coordinator
	Stores   *archivestore.Stores
	Restorer *restoresvc.Service
	Mirrors  *mirrorsvc.Service
	Send     peer.Send
	// Clean asks the log cleaner to check a replica again, after an upload has stopped holding its tombstones.
	Clean func(*partition.Partition)
	// IsCompacting reports whether a round of compaction is running or due on the replica.
	IsCompacting func(*partition.Partition) bool
	// Removals is told of evicted records that an operator has given up.
	Removals partition.Listener
	// Faults enables deliberate bugs. It is zero except in tests.
	Faults Faults
	// TierWork returns the report on the tiered partitions that this broker leads. The field may be nil.
	TierWork func() *archivecall.TierWork
	// Memory is the memory limit of the process in bytes, or 0 if it has none.
	Memory int64
}

// Service runs one broker's share of the cluster's backups. It is safe for concurrent use.
type Service struct {
	o         Options
	monitor   *storeMonitor
	lifecycle lifecycleWatch

	failingConsents failingConsents

	reads     *backgroundReads
	uploader  *uploader
	renewals  *renewals
	sweeper   *sweeper
	orphans   *orphanCleaner
	scheduler *pointScheduler
	checkers  *checkers
	reader    *throttledReader
	expirer   *expirer
	purger    *topicPurger
	tiers     *tierWatcher
	retention *historyRetention
	deleted   atomic.Int64
}

// New returns a Service, which does no background work until Run is called.
func New(o Options) *Service {
	s := &Service{o: o}
	s.reads = &backgroundReads{s: s, parked: map[uint64]*backgroundRead{}}
	s.monitor, s.uploader, s.sweeper, s.scheduler = &storeMonitor{s: s}, newUploader(s), newSweeper(s), newPointScheduler(s)
	s.orphans, s.expirer, s.purger = newOrphanCleaner(s), newExpirer(s), newTopicPurger(s)
	s.tiers, s.retention = &tierWatcher{s: s}, &historyRetention{s: s}
	s.checkers, s.reader = newCheckers(s), newThrottledReader(s)
	s.renewals = &renewals{s: s, kick: make(chan struct{}, 1), asked: map[*partition.Partition]int{}}
	return s
}

func refuse(format string, args ...any) error {
	return objects.Errorf(archivecall.Refused, format, args...)
}

func (s *Service) now() time.Time { return s.o.Env.Clock.Now() }

// clusterTime returns the cluster's current time, as opposed to this broker's own clock.
func (s *Service) clusterTime() kafka.Timestamp { return s.o.Broker.Confirmer().Stamp() }

func (s *Service) wait(ctx context.Context, d time.Duration, signal <-chan struct{}) bool {
	return clock.Wait(ctx, s.o.Env.Clock, d, signal)
}

func (s *Service) withTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return clock.Within(ctx, s.o.Env.Clock, d)
}

func (s *Service) isController() bool { return s.o.Quorum.Describe().Leader == s.o.Self }

// submit sends a command to the controller, and waits until this broker has applied the resulting metadata.
func (s *Service) submit(ctx context.Context, command controller.Command) error {
	ctx, cancel := s.withTimeout(ctx, requestTimeout)
	defer cancel()
	reply, err := s.o.Quorum.Submit(ctx, command)
	if err != nil {
		return err
	}
	return s.o.Broker.AwaitApplied(ctx, reply.Offset)
}

// current returns a metadata image that includes everything committed before the call.
func (s *Service) current(ctx context.Context) (*meta.Image, error) {
	if err := s.o.Broker.Confirmer().AwaitCommitted(ctx); err != nil {
		return nil, err
	}
	return s.o.Quorum.Image(), nil
}

// Image returns this broker's copy of the metadata. It implements archivestore.MetadataSource.
func (s *Service) Image() *meta.Image { return s.o.Quorum.Image() }

// Current returns metadata that includes everything committed before the call. It implements
// archivestore.MetadataSource.
func (s *Service) Current(ctx context.Context) (*meta.Image, error) {
	ctx, cancel := s.withTimeout(ctx, statusTimeout)
	defer cancel()
	return s.current(ctx)
}

// ownsClaim reports whether, according to `image`, the cluster owns its archive under exactly the given ownership
// claim.
func ownsClaim(image *meta.Image, claim controller.Claim) bool {
	return image.Archive().IsOwned() && controller.ClaimOf(image.Archive()) == claim
}

// eachLed calls `do` for each partition that this broker leads according to `image`, if the topic can be backed up.
// Topics with archive.enable=false are included.
func (s *Service) eachLed(image *meta.Image, do func(*meta.Topic, meta.Partition)) {
	for t := range image.EachTopic() {
		if !isArchivable(image, t) {
			continue
		}
		for _, p := range t.Partitions {
			if p.Leader == s.o.Self {
				do(t, p)
			}
		}
	}
}

func idOf(p meta.Partition) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: p.TopicID, Partition: p.Index}
}

// PartitionError attaches the topic name and partition to the error `why`, for display to users. The name is empty
// if the topic does not exist.
func PartitionError(image *meta.Image, id kafka.TopicIDPartition, why *objects.Error) archivecall.PartitionError {
	note := archivecall.PartitionError{Partition: id.Partition, Error: *why}
	if t := image.TopicByID(id.TopicID); t != nil {
		note.Topic = t.PlainName()
	}
	return note
}
