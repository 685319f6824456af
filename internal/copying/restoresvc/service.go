package restoresvc

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/objects"
)

// Options are the dependencies of a Service. All fields are required.
type Options struct {
	Self    kafka.BrokerID
	Clock   clock.Clock
	Log     *slog.Logger
	Quorum  mirrorsvc.Quorum
	Broker  *broker.Broker
	Mirrors *mirrorsvc.Service
	Stores  *archivestore.Stores
	Schemas schemacopy.Registry
	// Removals is told of the offsets that a restore has given up.
	Removals partition.Listener
	// Damaged is called when a restore cannot read an object, and again on every retry.
	Damaged func(ctx context.Context, d Damage)
}

// Damage describes a damaged object that a restore has found in one partition of a restore point.
type Damage struct {
	meta.Origin
	Topic     *archive.Topic
	Partition kafka.PartitionIndex
	Err       error
}

// Service runs one broker's share of the cluster's restores. It is safe for concurrent use.
type Service struct {
	o        Options
	watchers map[int64]*restoreWatcher // watchers is used only by the goroutine of Run.
	// skipsFailing has the restore numbers that were passed to SkipFailing as its keys.
	skipsFailing sync.Map

	mu      sync.Mutex
	stalled map[int64]*objects.Error
}

// New returns a Service. Completed restores are finished automatically only once Run is called.
func New(o Options) *Service { return &Service{o: o} }

func refuse(format string, args ...any) error {
	return objects.Errorf(archivecall.Refused, format, args...)
}

// Stalled returns, by restore number, the errors that keep restores from finishing. Only the active controller has
// entries.
func (s *Service) Stalled() map[int64]*objects.Error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.stalled)
}

// point reads the restore point that `o` identifies.
func (s *Service) point(ctx context.Context, o meta.Origin) (*archivestore.ChosenPoint, error) {
	r, err := s.o.Stores.Reader(o.Store)
	if err != nil {
		return nil, err
	}
	a := archivestore.Archive{Store: r.Store, ID: o.Archive}
	point, err := r.Read(ctx, a, o.Point)
	return point, s.orExpired(ctx, a, o, err)
}

// orExpired replaces a missing-object error with an "expired" error if the restore point has expired. For an
// unexpired point in the cluster's own archive it returns `err` unchanged, because a running restore keeps that
// point from expiring.
func (s *Service) orExpired(ctx context.Context, a archivestore.Archive, o meta.Origin, err error) error {
	if own := s.o.Quorum.Image().Archive(); own.IsOwned() && own.ID == o.Archive && o.Store == "" && !own.HasExpired(o.Point) {
		return err
	}
	return a.OrExpired(ctx, o.Point, err)
}

// topicsOf returns the undeleted topics that the restore `r` is copying.
func topicsOf(image *meta.Image, r *meta.Restore) []*meta.Topic {
	return slices.DeleteFunc(slices.Collect(image.TopicsOf(r.Link())), func(t *meta.Topic) bool { return t.Deleted != nil })
}

// Status returns the status of the running and recent restores. It asks the partition leaders for the progress of
// running restores.
func (s *Service) Status(ctx context.Context, image *meta.Image) (all []archivecall.RestoreStatus) {
	for _, r := range image.Restores() {
		x := archivecall.RestoreStatus{Number: r.Number, Store: r.Store, Archive: r.Archive, Point: r.Point.String(),
			Phase: r.Phase.String(), Running: r.IsRunning(), Began: r.Began, Ended: r.Ended, Topics: r.Topics, Groups: r.Groups,
			Notes: r.Notes, NoteCount: r.NoteCount, SkipsDamage: r.SkipsDamage}
		addSkipped(image, r, &x)
		if r.IsRunning() {
			s.addProgress(ctx, image, r, &x)
		}
		all = append(all, x)
	}
	return all
}

var errNoProgress = mirrorsource.Errorf(mirrorsource.NoLeader, "it has no leader here, or that has not answered")

func (s *Service) addProgress(ctx context.Context, image *meta.Image, r *meta.Restore, x *archivecall.RestoreStatus) {
	var progress map[kafka.TopicIDPartition]mirrorcall.Progress
	progress, x.Rate = s.o.Mirrors.Progress(ctx, image, r.Link())
	x.Throttle = throttleOf(image, r)
	var waiting []archivecall.PartitionError
	for _, t := range topicsOf(image, r) {
		if x.Topics++; len(x.Names) < archivecall.ItemsMax {
			x.Names = append(x.Names, t.Name)
		}
		if t.Mirror.IsAttached() {
			x.Partitions, x.Copied = x.Partitions+len(t.Partitions), x.Copied+len(t.Partitions)
			continue
		}
		for _, state := range t.Partitions {
			p, told := progress[kafka.TopicIDPartition{TopicID: t.ID, Partition: state.Index}]
			if !told {
				p.Problem = errNoProgress
			}
			x.Partitions, x.Bytes, x.Left, x.Stopped = x.Partitions+1, x.Bytes+p.Bytes, x.Left+p.Lag(), max(x.Stopped, stoppedFor(p))
			if p.State == mirrorcall.Copying && p.SourceEnd != kafka.NoOffset && p.End >= p.SourceEnd {
				x.Copied++
			}
			add := func(list *[]archivecall.PartitionError, why objects.Error) {
				if len(*list) < archivecall.ItemsMax {
					*list = append(*list, archivecall.PartitionError{Topic: t.Name, Partition: state.Index, Error: why})
				}
			}
			if p.EvictionBlocker != "" {
				add(&x.Unevicted, objects.Error{Cause: archivecall.Retriable, Text: p.EvictionBlocker})
			}
			if p.Problem != nil && p.Problem.Cause == mirrorsource.AwaitsEviction {
				add(&waiting, storeErrorOf(p.Problem))
			} else if p.Problem != nil {
				add(&x.Problems, storeErrorOf(p.Problem))
			}
		}
	}
	// Waits for eviction come last, so that they hide no error.
	x.Problems = append(x.Problems, waiting[:min(len(waiting), archivecall.ItemsMax-len(x.Problems))]...)
}

// stoppedFor returns how long an error has stopped the copying of a partition. It returns 0 for a partition that is
// only waiting for its turn.
func stoppedFor(p mirrorcall.Progress) time.Duration {
	if p.Problem == nil {
		return 0
	}
	return p.Stopped
}

// storeErrorOf converts an error of the mirror fetcher back into an archive error. It is the inverse of errorOf.
func storeErrorOf(e *mirrorsource.Error) objects.Error {
	switch e.Cause {
	case mirrorsource.NoLeader, mirrorsource.Refused:
		return objects.Error{Cause: archivecall.Retriable, Text: e.Text}
	case mirrorsource.Diverged, mirrorsource.Shorter:
		return objects.Error{Cause: objects.Corrupt, Text: e.Text}
	}
	return objects.Error{Cause: objects.Cause(e.Cause), Text: e.Text}
}
