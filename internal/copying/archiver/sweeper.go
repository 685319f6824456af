package archiver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// sweepFirst is how long after its start a broker sweeps, at the latest: it may never run for a day.
	sweepFirst = 10 * time.Minute
	// sweepAgain is the pause after a sweep that could not end, and between two while the store is full.
	sweepAgain = time.Minute
	// sweepAtOnce is how many partitions go by one look at the points.
	sweepAtOnce = 200
)

// sweeper deletes the old objects of the partitions that are led here, and looks whether their present ones are all there.
type sweeper struct {
	s *Service
	// These are of its goroutine.
	lastAt time.Time
	rest   time.Duration // from then on, unless the settings make it shorter

	mu      sync.Mutex
	failing []archivecall.Note
}

// sweepEvery is daily by default.
func (s *Service) sweepEvery() time.Duration {
	settings := s.o.Broker.Settings().Archive
	return min(max(settings.History/3, settings.Interval), 24*time.Hour)
}

func (w *sweeper) look(ctx context.Context) {
	image := w.s.o.Quorum.Image()
	if w.lastAt.IsZero() || !image.Archive().IsOwned() {
		w.lastAt, w.rest = w.s.now(), sweepFirst
		return
	}
	if w.s.isFull() {
		w.rest = min(w.rest, sweepAgain)
	}
	if w.s.now().Sub(w.lastAt) < min(w.rest, w.s.sweepEvery()) {
		return
	}
	var led []kafka.TopicIDPartition
	w.s.eachLed(image, func(_ *meta.Topic, p meta.Partition) { led = append(led, idOf(p)) })
	pass := sweepPass{s: w.s, claim: controller.ClaimOf(image.Archive())}
	var err error
	for some := range slices.Chunk(led, sweepAtOnce) {
		if err = pass.sweep(ctx, some); err != nil {
			break
		}
	}
	w.lastAt, w.rest = w.s.now(), 24*time.Hour
	if err != nil {
		w.rest = sweepAgain
	}
	if err != nil && !errors.Is(err, errNotNow) && ctx.Err() == nil {
		w.s.o.Log.Warn("old objects of the archive stay until the next try", "error", err)
		pass.fail(led[0], err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failing = pass.failing
}

func (w *sweeper) fillStatus(work *archivecall.Work) {
	w.mu.Lock()
	defer w.mu.Unlock()
	work.Failing = append(work.Failing, w.failing[:min(len(w.failing), archivecall.NotesMax-len(work.Failing))]...)
}

// isFull reports whether the store has no room, if only for large chunks.
func (s *Service) isFull() bool { return s.reach.isFull() || s.uploader.lacksRoom() }

// mayDelete reports whether the store is worth a try.
func (s *Service) mayDelete(claim controller.Claim) bool {
	_, works := s.reach.archive(claim.Archive)
	return works || s.reach.isFull()
}

// rollOf lists the points. A list without this cluster's own claim would prove nothing about others.
func (s *Service) rollOf(ctx context.Context, a archive.Archive, claim controller.Claim) (catalog.Roll, error) {
	roll, err := a.Roll(ctx)
	if err == nil && roll.Generation() < claim.Generation && !s.o.Faults.Plants(s.o.Faults.AnyListing) {
		err = objects.Errorf(objects.NoStore, "the store does not list this cluster's claim of archive %s; if it is the right "+
			"store, and has lost that, `holdfast archive claim` goes on with it", a.ID)
	}
	return roll, err
}

// permitted lists the points, and has the settings confirmed. Its sweep is nil where the metadata lets nothing expire.
func (s *Service) permitted(ctx context.Context, claim controller.Claim) (*archive.Sweep, catalog.Roll, *meta.Image, error) {
	a, err := s.o.Stores.Archive("", claim.Archive)
	if err != nil {
		return nil, catalog.Roll{}, nil, err
	}
	now, noTime := s.o.Broker.Confirmer().Now()
	roll, err := s.rollOf(ctx, a, claim)
	if err != nil {
		return nil, roll, nil, err
	}
	confirmed, unconfirmed := s.o.Broker.Confirmer().Confirm(ctx, now)
	image, behind := s.current(ctx)
	if errors.Join(noTime, unconfirmed, behind) != nil || !isOf(image, claim) {
		return nil, roll, image, errNotNow
	}
	if roll.Ownership(image) != meta.Owner && !s.o.Faults.Plants(s.o.Faults.AnyOwner) {
		return nil, roll, image, errNotNow
	}
	if controller.WhyNothingExpires(image, s.o.Broker.Settings()) != "" {
		return nil, roll, image, nil
	}
	return &archive.Sweep{Archive: a, Of: image.Archive(), Confirmed: confirmed}, roll, image, nil
}

// sweepPass is one over all partitions.
type sweepPass struct {
	s       *Service
	claim   controller.Claim
	horizon meta.PointID
	oldest  map[kafka.TopicID]*catalog.Topic // of the point at the horizon
	failing []archivecall.Note
}

func (p *sweepPass) fail(id kafka.TopicIDPartition, err error) {
	if len(p.failing) < archivecall.NotesMax {
		p.failing = append(p.failing, noteOf(p.s.o.Quorum.Image(), id, objects.ErrorOf(fmt.Errorf("delete old objects: %w", err))))
	}
}

func (p *sweepPass) sweep(ctx context.Context, ids []kafka.TopicIDPartition) error {
	if !p.s.mayDelete(p.claim) {
		return errNotNow
	}
	if err := p.audit(ctx, ids); err != nil {
		return err
	}
	sweep, roll, image, err := p.s.permitted(ctx, p.claim)
	switch {
	case err != nil || sweep == nil || sweep.Of.Horizon == 0:
		return err
	case len(roll.Expired(sweep.Of)) > 0 && !p.s.o.Faults.Plants(p.s.o.Faults.ObjectsFirst): // the controller is about to delete them
		return errNotNow
	}
	defer func() { p.s.deleted.Add(sweep.Deleted) }()
	if id := image.Point(sweep.Of.Horizon).ID; id != p.horizon {
		point, err := sweep.Point(ctx, id)
		if err != nil {
			return p.unlessPassed(sweep, err)
		}
		p.horizon, p.oldest = id, point.ByID()
	}
	for _, id := range ids {
		if now := p.s.o.Quorum.Image(); !isOf(now, p.claim) || controller.WhyNothingExpires(now, p.s.o.Broker.Settings()) != "" {
			return errNotNow
		}
		kept := p.oldest[id.TopicID].Partition(id.Partition)
		if p.s.o.Faults.Plants(p.s.o.Faults.SweepsByNewest) && image.Manifest(id) != nil {
			kept = catalog.Partition{Version: image.Manifest(id).Version, Manifest: catalog.ObjectOf(image.Manifest(id))}
		}
		err := p.unlessPassed(sweep, sweep.Partition(ctx, id, kept))
		if archive.IsDamage(err) {
			p.fail(id, err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// unlessPassed: an object of a point that has expired meanwhile may well be missing.
func (p *sweepPass) unlessPassed(sweep *archive.Sweep, err error) error {
	if archive.IsDamage(err) && p.s.o.Quorum.Image().Archive().Horizon != sweep.Of.Horizon {
		return errNotNow
	}
	return err
}
