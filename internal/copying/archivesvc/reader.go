package archivesvc

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/storage/objects"
)

const (
	// readBackSlice is how long a broker keeps starting new reads for one ReadBack call.
	readBackSlice = 2 * time.Second
	// readBackWait is how long a ReadBack call waits for its reads before it replies that the controller must ask
	// again. The short wait lets the controller notice a dead broker quickly.
	readBackWait = 4 * time.Second
)

var errYielded = errors.New("a restore has begun")

// throttledReader reads archive objects back for the controller, within this broker's limits on bytes and requests
// per second.
type throttledReader struct {
	s *Service
	// bytes and requests are totals since the broker started.
	bytes, requests atomic.Int64

	mu sync.Mutex
	// bytesUntil and requestsUntil are the times up to which earlier reads have used up the two rate limits.
	bytesUntil, requestsUntil time.Time
}

// run serves a ReadBack call. It first checks that the newest restore point is in this broker's store: in a stale
// copy of the store, intact objects would seem to be missing, and lost objects would seem to exist.
func (r *throttledReader) run(ctx context.Context, call archivecall.Call) ([]archivecall.ReadResult, error) {
	a, err := r.archive(call.Choice.Archive)
	if err != nil {
		return nil, err
	}
	newest, _ := archive.ParsePointID(call.Choice.Point) // A bad id becomes zero, which no store has.
	if _, err := a.Head(ctx, newest); archivestore.IsDamage(err) {
		return nil, objects.Errorf(objects.NoStore, "broker %d may have a copy of the store, or a stale mount: %v", r.s.o.Self, err)
	} else if err != nil {
		return nil, err
	}
	ctx, cancel := r.untilRestore(ctx, call.NextRestore)
	defer cancel()
	began := r.s.now()
	outcomes := a.ReadBack(ctx, call.Tasks, func() bool { return r.s.now().Sub(began) < readBackSlice })
	// Yielding to a restore is not an error. Each task resumes later from where it stopped.
	if errors.Is(context.Cause(ctx), errYielded) {
		for i := range outcomes {
			outcomes[i].Error = nil
		}
	}
	return outcomes, nil
}

// archive returns a handle to the archive `id` whose reads are throttled.
func (r *throttledReader) archive(id string) (archivestore.Archive, error) {
	a, err := r.s.o.Stores.Archive("", id)
	return archivestore.Archive{Store: throttledStore{a.Store, r}, ID: id}, err
}

// reserve charges one read of `bytes` bytes to the rate limits, and returns how long that read has to wait.
func (r *throttledReader) reserve(bytes int) time.Duration {
	budget, now := r.s.o.Broker.Settings().Archive, r.s.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	wait := max(r.bytesUntil.Sub(now), r.requestsUntil.Sub(now), 0)
	r.bytesUntil = now.Add(max(r.bytesUntil.Sub(now), 0) + time.Duration(bytes)*time.Second/time.Duration(budget.ReadBytes))
	r.requestsUntil = now.Add(max(r.requestsUntil.Sub(now), 0) + time.Second/time.Duration(budget.ReadRequests))
	return wait
}

type throttledStore struct {
	objects.Store
	r *throttledReader
}

func (b throttledStore) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	if wait := b.r.reserve(most); wait > 0 && !b.r.s.wait(ctx, wait, nil) {
		return nil, ctx.Err()
	}
	content, err := b.Store.Get(ctx, name, from, most)
	b.r.requests.Add(1)
	b.r.bytes.Add(int64(len(content)))
	return content, err
}
