package archiver

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/storage/objects"
)

const (
	// errandFor is how long a broker begins new reads for one errand.
	errandFor = 2 * time.Second
	// errandWait is how long a call waits for the end of its errand, before the controller has to ask again. So it soon knows
	// of a broker that is gone.
	errandWait = 4 * time.Second
)

var errYielded = errors.New("a restore has begun")

// reader reads objects back for the controller, within this broker's budget.
type reader struct {
	s *Service
	// These count since the broker started.
	bytes, requests atomic.Int64

	mu sync.Mutex
	// The budgets are spent up to these times.
	bytesUntil, requestsUntil time.Time
}

// run first finds the newest point. In a stale copy of the store, sound objects would be missing, and lost ones would be there.
func (r *reader) run(ctx context.Context, call archivecall.Call) ([]archivecall.Outcome, error) {
	a, err := r.archive(call.Choice.Archive)
	if err != nil {
		return nil, err
	}
	newest, _ := catalog.ParsePointID(call.Choice.Point) // no store has the zero value
	if _, err := a.Head(ctx, newest); archive.IsDamage(err) {
		return nil, objects.Errorf(objects.NoStore, "broker %d may have a copy of the store, or a stale mount: %v", r.s.o.Self, err)
	} else if err != nil {
		return nil, err
	}
	ctx, cancel := r.untilRestore(ctx, call.NextRestore)
	defer cancel()
	began := r.s.now()
	outcomes := a.ReadBack(ctx, call.Jobs, func() bool { return r.s.now().Sub(began) < errandFor })
	if errors.Is(context.Cause(ctx), errYielded) { // each job goes on later, where it has stopped
		for i := range outcomes {
			outcomes[i].Error = nil
		}
	}
	return outcomes, nil
}

// archive is one whose reads keep to the budget.
func (r *reader) archive(id string) (archive.Archive, error) {
	a, err := r.s.o.Stores.Archive("", id)
	return archive.Archive{Store: budgeted{a.Store, r}, ID: id}, err
}

// spend returns how long a read has to wait.
func (r *reader) spend(bytes int) time.Duration {
	budget, now := r.s.o.Broker.Settings().Archive, r.s.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	wait := max(r.bytesUntil.Sub(now), r.requestsUntil.Sub(now), 0)
	r.bytesUntil = now.Add(max(r.bytesUntil.Sub(now), 0) + time.Duration(bytes)*time.Second/time.Duration(budget.ReadBytes))
	r.requestsUntil = now.Add(max(r.requestsUntil.Sub(now), 0) + time.Second/time.Duration(budget.ReadRequests))
	return wait
}

type budgeted struct {
	objects.Store
	r *reader
}

func (b budgeted) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	if wait := b.r.spend(most); wait > 0 && !b.r.s.wait(ctx, wait, nil) {
		return nil, ctx.Err()
	}
	content, err := b.Store.Get(ctx, name, from, most)
	b.r.requests.Add(1)
	b.r.bytes.Add(int64(len(content)))
	return content, err
}
