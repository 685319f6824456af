package archivesvc

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/storage/objects"
)

// watchEvery is the longest pause between two looks for another cluster's claim, and for the expiry of attached points.
const watchEvery = time.Minute

// tierWatcher runs on the active controller of a cluster with tiered partitions, whether or not the cluster owns an
// archive. It attaches the newest restore point after a recovery, notices when an attached point expires, and answers
// the claims of other clusters.
type tierWatcher struct {
	s           *Service
	attachError atomic.Pointer[objects.Error]

	// The following fields are used only by the watcher's goroutine.
	dueAt time.Time
	// rival is the generation of another cluster's unanswered claim, or 0. It was first listed at rivalSeenAt.
	rival       int64
	rivalSeenAt time.Time
}

func (w *tierWatcher) poll(ctx context.Context) {
	image := w.s.o.Quorum.Image()
	if image.TierCount() == 0 || !w.s.isController() {
		w.attachError.Store(nil)
		return
	}
	if w.s.now().Before(w.dueAt) {
		return
	}
	ctx = objects.WithIdleTimeout(ctx, checkLimit)
	pause := min(watchEvery, w.s.o.Broker.Settings().Archive.Interval)
	err := w.s.attachRecovered(ctx, image)
	if err != nil {
		pause = w.s.retryAfter()
	} else {
		err = w.s.checkAttachments(ctx, image)
	}
	w.attachError.Store(objects.ErrorOf(err))
	if defendsArchive(image) {
		if err := w.answerClaim(ctx); err != nil && ctx.Err() == nil { // The store monitor reports a failing store.
			w.s.o.Log.Debug("the archive's claims are listed again later", "error", err)
		}
	}
	w.dueAt = w.s.now().Add(pause)
}

func (w *tierWatcher) fillStatus(status *archivecall.ControllerStatus) {
	status.AttachError = w.attachError.Load()
}

// checkAttachments returns an error if an attached restore point has expired or cannot be read. An expiry is reported
// before any other error.
func (s *Service) checkAttachments(ctx context.Context, image *meta.Image) (first error) {
	seen := map[meta.Origin]bool{}
	for t := range image.Tiers() {
		o := t.Attached.Origin
		if !t.IsAttached() || !t.MayHaveEvicted() || seen[o] {
			continue
		}
		seen[o] = true
		name := image.TopicByID(t.ID.TopicID).PlainName()
		hasExpired, err := s.hasExpired(ctx, o)
		if hasExpired {
			return objects.Errorf(archivecall.Expired, "point %s of archive %s has expired, and topic %s is attached to it",
				o.Point, o.Archive, name)
		}
		if err != nil {
			first = cmp.Or(first, fmt.Errorf("read point %s, to which topic %s is attached: %w", o.Point, name, err))
		}
	}
	return first
}

func (s *Service) hasExpired(ctx context.Context, o meta.Origin) (bool, error) {
	a, err := s.o.Stores.Archive(o.Store, o.Archive)
	if err != nil {
		return false, err
	}
	if has, err := a.HasExpired(ctx, o.Point); has || err != nil {
		return has, err
	}
	_, err = a.Head(ctx, o.Point)
	return false, err
}

// countUnowned counts the tiered partitions that are attached, or wait to be attached.
func countUnowned(image *meta.Image, o *archivecall.Summary) {
	if image.Archive().IsOwned() {
		return
	}
	for t := range image.Tiers() {
		if t.Recovered {
			o.Recovered++
		} else if t.IsAttached() && t.MayHaveEvicted() {
			o.Attached++
		}
	}
}

// noteHazard copies what the active controller knows of the store's lifecycle rules into the metadata, where the
// decisions about tiering read it.
func (s *Service) noteHazard(ctx context.Context) {
	image := s.o.Quorum.Image()
	claim, hazard := s.controllerClaim(image), s.lifecycle.known(image.Archive()).Hazard
	if claim == (controller.Claim{}) || controller.HazardText(hazard) == image.Archive().Hazard {
		return
	}
	if err := s.submit(ctx, controller.NoteHazard{Claim: claim, Hazard: hazard}); err != nil && ctx.Err() == nil {
		s.o.Log.Warn("a change of the store's lifecycle rules is not recorded yet, and it is tried again", "error", err)
	}
}
