package archivesvc

import (
	"context"
	"errors"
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
	// readBackBytes is the most that one ReadBack call downloads at a time. With 30 ms for each request and 85 MB/s for
	// each connection, that allows over 500 MB/s.
	readBackBytes = 48 << 20
)

var errYielded = errors.New("a restore has begun")

// throttledReader reads archive objects back for the controller, within this broker's limits on bytes and requests
// per second.
type throttledReader struct {
	s *Service
	// bytes and requests are totals since the broker started.
	bytes, requests         atomic.Int64
	byteLimit, requestLimit *rateLimit
}

func newThrottledReader(s *Service) *throttledReader {
	return &throttledReader{s: s,
		byteLimit:    newRateLimit(s.o.Env.Clock, func() int64 { return s.o.Broker.Settings().Archive.ReadBytes }),
		requestLimit: newRateLimit(s.o.Env.Clock, func() int64 { return s.o.Broker.Settings().Archive.ReadRequests })}
}

// run serves a ReadBack call. It first checks that the newest restore point is in this broker's store: in a stale
// copy of the store, intact objects would seem to be missing, and lost objects would seem to exist.
func (r *throttledReader) run(ctx context.Context, call archivecall.Call) ([]archivecall.ReadResult, error) {
	a, err := r.archive(call.Choice.Archive, call.Speedup)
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
	// Under a low rate limit, more downloads would only wait, and delay the report of the progress.
	began, bytesAtOnce := r.s.now(), int(min(r.s.o.Broker.Settings().Archive.ReadBytes, readBackBytes))
	outcomes := a.ReadBack(ctx, call.Tasks, bytesAtOnce, func() bool { return r.s.now().Sub(began) < readBackSlice })
	// Yielding to a restore is not an error. Each task resumes later from where it stopped.
	if errors.Is(context.Cause(ctx), errYielded) {
		for i := range outcomes {
			outcomes[i].Error = nil
		}
	}
	return outcomes, nil
}

// archive returns a handle to the archive `id` whose reads are throttled. They may exceed the default limits by the
// factor `speedup`.
func (r *throttledReader) archive(id string, speedup int) (archivestore.Archive, error) {
	a, err := r.s.o.Stores.Archive("", id)
	return archivestore.Archive{Store: throttledStore{a.Store, r, max(speedup, 1)}, ID: id}, err
}

type throttledStore struct {
	objects.Store
	r       *throttledReader
	speedup int
}

// cost returns how much of `amount` counts towards a limit. A limit that the operator has set counts all of it.
func (b throttledStore) cost(amount int, isLimitSet bool) float64 {
	if isLimitSet {
		return float64(amount)
	}
	return float64(amount) / float64(b.speedup)
}

func (b throttledStore) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	limits := b.r.s.o.Broker.Settings().Archive
	if err := b.r.requestLimit.admit(ctx, b.cost(1, limits.IsReadRequestsSet)); err != nil {
		return nil, err
	}
	if err := b.r.byteLimit.admit(ctx, b.cost(most, limits.IsReadBytesSet)); err != nil {
		return nil, err
	}
	content, err := b.Store.Get(ctx, name, from, most)
	b.r.requests.Add(1)
	b.r.bytes.Add(int64(len(content)))
	return content, err
}
