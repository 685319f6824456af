package archivesvc

import (
	"context"
	"fmt"
	"sync"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

const (
	// markerEvery is how often a broker checks a healthy store by reading the archive's marker object.
	markerEvery = time.Minute
	// checkLimit is how long the store may be unresponsive during a read of the marker, or during a full check of
	// all operations.
	checkLimit = 15 * time.Second
	// The backoff after a store failure doubles from storeBackoffMin up to storeBackoffMax.
	storeBackoffMin = time.Second
	storeBackoffMax = 15 * time.Second
)

// storeMonitor tracks whether this broker can use the object store. While the store fails, uploads pause and only a
// small check is retried, because each hanging upload would hold a chunk in memory.
type storeMonitor struct {
	s *Service

	mu        sync.Mutex
	found     string // found is the id of the archive whose marker was read last. It is empty after a failure.
	lastError *objects.Error
	since     time.Time // since is when the current run of errors began.
	// uploadFailed is true from a failed upload until an upload succeeds. A passed check does not clear it, because
	// a full store still accepts the few bytes of a check.
	uploadFailed bool
	next         time.Time
	backoff      time.Duration
	failures     int64
	sharesDisk   bool
}

// archive returns the archive `id`, and reports whether the store is currently usable for that archive.
func (r *storeMonitor) archive(id string) (archivestore.Archive, bool) {
	r.mu.Lock()
	found := r.found
	r.mu.Unlock()
	a, err := r.s.o.Stores.Archive("", id)
	return a, err == nil && found == id
}

// probe checks the store if a check is due.
func (r *storeMonitor) probe(ctx context.Context) {
	of := r.s.o.Quorum.Image().Archive()
	r.mu.Lock()
	isFailing := r.lastError != nil
	isDue := of != nil && (!r.s.now().Before(r.next) || r.found != "" && r.found != of.ID)
	r.mu.Unlock()
	if !isDue {
		return
	}
	bounded := objects.WithIdleTimeout(ctx, checkLimit)
	a, err := r.s.o.Stores.Archive("", of.ID)
	switch {
	case err != nil:
	case isFailing && of.IsOwned():
		// Ignore the warnings: the sweeper reports a store that refuses deletions.
		_, err = a.Check(bounded, r.s.o.Env, archivestore.RetryProbesMax)
	default:
		_, err = a.Marker(bounded)
	}
	if objects.CauseOf(err) == objects.NoMarker && of.IsOwned() && r.s.isController() {
		err = r.repairMarker(bounded, a, err)
	}
	if err != nil {
		r.fail(ctx, err, false)
		return
	}
	r.markFound(of.ID, r.s.sharesDisk(bounded))
}

// repairMarker tries to rewrite the archive's lost marker object. It returns nil if the marker is readable
// afterwards. If the repair fails, the result wraps the original error `lost`.
func (r *storeMonitor) repairMarker(ctx context.Context, a archivestore.Archive, lost error) error {
	if err := r.s.repairMarker(ctx, a); err != nil {
		return fmt.Errorf("%w. It is not put back unasked: %s", lost, err.Error())
	}
	_, err := a.Marker(ctx)
	return err
}

func (r *storeMonitor) markFound(id string, sharesDisk bool) {
	r.mu.Lock()
	r.found, r.sharesDisk, r.next = id, sharesDisk, r.s.now().Add(markerEvery)
	uploadFailed := r.uploadFailed
	r.mu.Unlock()
	if !uploadFailed {
		r.markHealthy()
	}
	clock.Signal(r.s.uploader.kick)
}

// markHealthy clears the store's error state and backoff.
func (r *storeMonitor) markHealthy() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.found == "" { // Another upload has just failed.
		return
	}
	if r.lastError != nil {
		r.s.o.Log.Info("the store of the archive works again")
	}
	r.lastError, r.uploadFailed, r.backoff = nil, false, 0
}

// fail marks the store as unusable, and schedules the next check. Repeated failures with the same cause are logged
// only once.
func (r *storeMonitor) fail(ctx context.Context, err error, ofUpload bool) {
	if ctx.Err() != nil {
		return
	}
	why, now := objects.ErrorOf(err), r.s.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lastError == nil {
		r.since = now
	}
	if r.lastError == nil || r.lastError.Cause != why.Cause {
		r.s.o.Log.Warn("the store of the archive fails, and backups wait", "cause", why.Cause, "error", why.Text)
	}
	if r.found != "" || !ofUpload { // Double the backoff only once if several upload workers fail at the same moment.
		r.backoff = min(max(2*r.backoff, storeBackoffMin), storeBackoffMax)
	}
	r.found, r.lastError, r.uploadFailed, r.next = "", why, r.uploadFailed || ofUpload, now.Add(r.backoff)
	r.failures++
}

// IsStoreFailing reports whether this broker's latest attempt to use the store has failed.
func (s *Service) IsStoreFailing() bool {
	s.monitor.mu.Lock()
	defer s.monitor.mu.Unlock()
	return s.monitor.lastError != nil
}

func (r *storeMonitor) isFull() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lastError != nil && r.lastError.Cause == objects.Full
}

func (r *storeMonitor) fillStatus(w *archivecall.BrokerStatus) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w.StoreError, w.Failures, w.SharesDisk = r.lastError, r.failures, r.sharesDisk
	if r.lastError != nil {
		w.FailingFor = r.s.now().Sub(r.since)
	}
}
