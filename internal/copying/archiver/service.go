package archiver

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/coord"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/restorer"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/objects"
)

const (
	// askLimit bounds one question to another broker, and one command.
	askLimit = 20 * time.Second
	// lookEvery is how often each part looks whether it has work.
	lookEvery = time.Second
)

// paced is the pause between two looks at so many partitions. It grows with their number from 1,000 on. Work takes longer with
// more partitions, so at a fixed pause the looks during it would cost with their square.
func paced(pause time.Duration, partitions int) time.Duration {
	return max(pause, pause*time.Duration(partitions)/1000)
}

// Options are what a service is made of. All are set.
type Options struct {
	Self     kafka.BrokerID
	Env      env.Env
	Log      *slog.Logger
	Quorum   mirror.Quorum
	Broker   *broker.Broker
	Groups   *coord.Coordinator
	Stores   *archive.Stores
	Restorer *restorer.Service
	Mirrors  *mirror.Service
	Send     peer.Send
	// Clean has the cleaner look at a replica again.
	Clean func(*partition.Partition)
	// Faults is zero, except in tests.
	Faults Faults
}

// Service is the backups of one broker. It is safe for concurrent use.
type Service struct {
	o        Options
	reach    *reach
	readings *readings
	uploader *uploader
	sweeper  *sweeper
	tidier   *tidier
	keeper   *keeper
	checkers *checkers
	reader   *reader
	expirer  *expirer
	emptier  *emptier
	deleted  atomic.Int64
}

// New makes one that does nothing until it runs.
func New(o Options) *Service {
	s := &Service{o: o}
	s.readings = &readings{s: s, parked: map[uint64]*reading{}}
	s.reach, s.uploader, s.sweeper, s.keeper = &reach{s: s}, newUploader(s), newSweeper(s), newKeeper(s)
	s.tidier, s.expirer, s.emptier = newTidier(s), newExpirer(s), newEmptier(s)
	s.checkers, s.reader = newCheckers(s), &reader{s: s}
	return s
}

func refuse(format string, args ...any) error {
	return objects.Errorf(archivecall.Refused, format, args...)
}

func (s *Service) now() time.Time { return s.o.Env.Clock.Now() }

// stamp is the cluster's time.
func (s *Service) stamp() kafka.Timestamp { return s.o.Broker.Confirmer().Stamp() }

func (s *Service) wait(ctx context.Context, d time.Duration, signal <-chan struct{}) bool {
	return clock.Wait(ctx, s.o.Env.Clock, d, signal)
}

func (s *Service) within(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return clock.Within(ctx, s.o.Env.Clock, d)
}

func (s *Service) isController() bool { return s.o.Quorum.Describe().Leader == s.o.Self }

// submit has the controller decide, and waits until this broker has made the change.
func (s *Service) submit(ctx context.Context, command controller.Command) error {
	ctx, cancel := s.within(ctx, askLimit)
	defer cancel()
	reply, err := s.o.Quorum.Submit(ctx, command)
	if err != nil {
		return err
	}
	return s.o.Broker.AwaitApplied(ctx, reply.Offset)
}

// current is metadata with all that was committed before the call.
func (s *Service) current(ctx context.Context) (*meta.Image, error) {
	if err := s.o.Broker.Confirmer().AwaitCommitted(ctx); err != nil {
		return nil, err
	}
	return s.o.Quorum.Image(), nil
}

// Image implements archive.Knower.
func (s *Service) Image() *meta.Image { return s.o.Quorum.Image() }

// Current implements archive.Knower.
func (s *Service) Current(ctx context.Context) (*meta.Image, error) {
	ctx, cancel := s.within(ctx, tellWait)
	defer cancel()
	return s.current(ctx)
}

// isOf reports whether the cluster of an image owns that generation.
func isOf(image *meta.Image, claim controller.Claim) bool {
	return image.Archive().IsOwned() && controller.ClaimOf(image.Archive()) == claim
}

// eachLed goes over the partitions that are backed up or could be, and that the metadata has this broker lead.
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

// noteOf names a partition for people. One that is gone has no name.
func noteOf(image *meta.Image, id kafka.TopicIDPartition, why *objects.Error) archivecall.Note {
	note := archivecall.Note{Partition: id.Partition, Error: *why}
	if t := image.TopicByID(id.TopicID); t != nil {
		note.Topic = t.PlainName()
	}
	return note
}
