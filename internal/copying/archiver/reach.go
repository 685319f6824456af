package archiver

import (
	"context"
	"fmt"
	"sync"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

const (
	// markerEvery is how often a broker without trouble looks for the marker.
	markerEvery = time.Minute
	// checkLimit is how long the store may be silent during that, or during a check of all operations.
	checkLimit = 15 * time.Second
	// The pause after a failure doubles from the first to the last.
	retryFirst = time.Second
	retryLast  = 15 * time.Second
)

// reach is whether this broker can use the store. While it cannot, only a small check calls it: each upload that
// hangs would keep a chunk in memory.
type reach struct {
	s *Service

	mu         sync.Mutex
	found      string // the archive whose marker was seen last; empty after a failure
	trouble    *objects.Error
	since      time.Time // of the trouble
	isDoubted  bool      // an upload has failed, and none has worked since. A full store still takes the few bytes of a check
	next       time.Time
	pause      time.Duration
	failures   int64
	sharesDisk bool
}

// archive is the one with that id, if this broker may call it now.
func (r *reach) archive(id string) (archive.Archive, bool) {
	r.mu.Lock()
	found := r.found
	r.mu.Unlock()
	a, err := r.s.o.Stores.Archive("", id)
	return a, err == nil && found == id
}

// probe tries the store when that is due.
func (r *reach) probe(ctx context.Context) {
	of := r.s.o.Quorum.Image().Archive()
	r.mu.Lock()
	isTroubled := r.trouble != nil
	isDue := of != nil && (!r.s.now().Before(r.next) || r.found != "" && r.found != of.ID)
	r.mu.Unlock()
	if !isDue {
		return
	}
	bounded := objects.Impatient(ctx, checkLimit)
	a, err := r.s.o.Stores.Archive("", of.ID)
	switch {
	case err != nil:
	case isTroubled && of.IsOwned():
		_, err = a.Check(bounded, r.s.o.Env, archive.RetryProbesMax) // a sweep reports a store that does not delete
	default:
		_, err = a.Marker(bounded)
	}
	if objects.CauseOf(err) == objects.NoMarker && of.IsOwned() && r.s.isController() {
		err = r.mend(bounded, a, err)
	}
	if err != nil {
		r.fail(ctx, err, false)
		return
	}
	r.find(of.ID, r.s.sharesDisk(bounded))
}

// mend returns the marker's error, unless that is back.
func (r *reach) mend(ctx context.Context, a archive.Archive, lost error) error {
	if err := r.s.mendMarker(ctx, a); err != nil {
		return fmt.Errorf("%w. It is not put back unasked: %s", lost, err.Error())
	}
	_, err := a.Marker(ctx)
	return err
}

func (r *reach) find(id string, sharesDisk bool) {
	r.mu.Lock()
	r.found, r.sharesDisk, r.next = id, sharesDisk, r.s.now().Add(markerEvery)
	isDoubted := r.isDoubted
	r.mu.Unlock()
	if !isDoubted {
		r.markHealthy()
	}
	clock.Signal(r.s.uploader.kick)
}

// markHealthy notes that the store does all that it is asked for.
func (r *reach) markHealthy() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.found == "" { // another upload has just failed
		return
	}
	if r.trouble != nil {
		r.s.o.Log.Info("the store of the archive works again")
	}
	r.trouble, r.isDoubted, r.pause = nil, false, 0
}

// fail logs a cause once, however often it is tried.
func (r *reach) fail(ctx context.Context, err error, ofUpload bool) {
	if ctx.Err() != nil {
		return
	}
	why, now := objects.ErrorOf(err), r.s.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.trouble == nil {
		r.since = now
	}
	if r.trouble == nil || r.trouble.Cause != why.Cause {
		r.s.o.Log.Warn("the store of the archive fails, and backups wait", "cause", why.Cause, "error", why.Text)
	}
	if r.found != "" || !ofUpload { // the other workers fail at the same moment
		r.pause = min(max(2*r.pause, retryFirst), retryLast)
	}
	r.found, r.trouble, r.isDoubted, r.next = "", why, r.isDoubted || ofUpload, now.Add(r.pause)
	r.failures++
}

func (r *reach) isFull() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.trouble != nil && r.trouble.Cause == objects.Full
}

func (r *reach) fillStatus(w *archivecall.Work) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w.Trouble, w.Failures, w.SharesDisk = r.trouble, r.failures, r.sharesDisk
	if r.trouble != nil {
		w.Troubled = r.s.now().Sub(r.since)
	}
}
