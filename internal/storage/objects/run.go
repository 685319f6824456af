package objects

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/permit"
)

// Guard wraps a Store so that calls return when their context ends or when they stop making progress. Without it, a
// call to a dead NFS server would never return.
type Guard struct {
	store    Store
	clock    clock.Clock
	slots    *callSlots
	progress *progress
}

// NewGuard wraps a store with timeouts and a limit on concurrent calls.
func NewGuard(store Store, c clock.Clock) *Guard {
	return &Guard{store: store, clock: c, slots: newCallSlots(c), progress: newProgress(c, nil)}
}

// call describes one call that a Guard makes to its store.
type call struct {
	what      string
	onlyReads bool
	bytes     int // the number of bytes that the call uploads
}

// Put implements Store.
func (g *Guard) Put(ctx context.Context, name string, content []byte) error {
	_, err := guarded(ctx, g, call{what: "put " + name, bytes: len(content)}, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, g.store.Put(ctx, name, content)
	})
	return err
}

// Get implements Store.
func (g *Guard) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	return guarded(ctx, g, call{what: "get " + name, onlyReads: true}, func(ctx context.Context) ([]byte, error) {
		return g.store.Get(ctx, name, from, most)
	})
}

// List implements Store.
func (g *Guard) List(ctx context.Context, dir string) ([]Entry, error) {
	return guarded(ctx, g, call{what: "list " + dir + "/", onlyReads: true}, func(ctx context.Context) ([]Entry, error) {
		return g.store.List(ctx, dir)
	})
}

// Delete implements Store.
func (g *Guard) Delete(ctx context.Context, allowed permit.Objects, name string) error {
	_, err := guarded(ctx, g, call{what: "delete " + name}, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, g.store.Delete(ctx, allowed, name)
	})
	return err
}

// DeleteAll implements Store. Each batch of deletions is a separate call with its own timeout.
func (g *Guard) DeleteAll(ctx context.Context, allowed permit.Objects, names []string) (int, error) {
	return InBatches(allowed, names, func(batch []string) (int, error) {
		batch = slices.Clone(batch) // copy the names, because a hung call may outlive this function
		return guarded(ctx, g, call{what: "delete " + batch[0]}, func(ctx context.Context) (int, error) {
			return g.store.DeleteAll(ctx, allowed, batch)
		})
	})
}

func guarded[T any](ctx context.Context, g *Guard, c call, do func(context.Context) (T, error)) (none T, _ error) {
	began := g.clock.Now()
	place, hasPlace := g.acquireSlot(ctx, c, began)
	if !hasPlace {
		return none, hangs(c, g.clock.Since(began))
	}
	own := newProgress(g.clock, g.progress)
	ctx, cancel := context.WithCancel(context.WithValue(ctx, progressKey{}, own))
	defer cancel()
	var value T
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer place.release()
		if value, err = do(ctx); err == nil {
			own.note()
		}
	}()
	left := func() time.Duration {
		return min(SilenceLimit+DrainTime(int64(c.bytes))-own.silence(), g.idleTimeLeft(ctx, began, SilenceLimit+DrainTime(bufferedMax)))
	}
	if !g.await(ctx, done, left) {
		place.abandon()
		return none, hangs(c, own.silence())
	}
	return value, err
}

func hangs(c call, silence time.Duration) error {
	return Errorf(Hangs, "%s: the store has not answered for %v", c.what, silence.Round(time.Second))
}

// acquireSlot waits for a free call slot for as long as the store's other calls make progress. It returns false on
// a timeout, or if the context ends.
func (g *Guard) acquireSlot(ctx context.Context, c call, began time.Time) (*callSlot, bool) {
	if ended := g.slots.stuck(c); ended != nil {
		if !g.await(ctx, ended, func() time.Duration { return stuckWait - g.clock.Since(began) }) {
			return nil, false
		}
	}
	if !g.await(ctx, g.slots.free, func() time.Duration { return g.idleTimeLeft(ctx, began, SilenceLimit) }) {
		return nil, false
	}
	return &callSlot{of: g.slots, call: c, ended: make(chan struct{})}, true
}

// idleTimeLeft returns how much longer the whole store may go without progress before the call fails. The timeout
// comes from the context, with `otherwise` as the default.
func (g *Guard) idleTimeLeft(ctx context.Context, began time.Time, otherwise time.Duration) time.Duration {
	timeout, isSet := ctx.Value(idleTimeoutKey{}).(time.Duration)
	if !isSet {
		timeout = otherwise
	}
	return timeout - min(g.progress.silence(), g.clock.Since(began))
}

// await waits for `signal`, and reports whether it arrived before the context ended or the time that `left` returns
// ran out.
func (g *Guard) await(ctx context.Context, signal <-chan struct{}, left func() time.Duration) bool {
	timer := g.clock.NewTimer(left())
	defer timer.Stop()
	for ctx.Err() == nil {
		select {
		case <-signal:
			return true
		case <-ctx.Done():
		case <-timer.C():
			more := left()
			if more <= 0 {
				return false
			}
			timer.Reset(more)
		}
	}
	return false
}

// Warner is implemented by a store that can report risks to its objects, such as the lifecycle rules of an S3
// bucket.
type Warner interface {
	// Warnings returns one message per risk to the archive with the given id, or to any archive if the id is empty.
	// Each message says what the operator should do.
	Warnings(ctx context.Context, archive string) []string
}

// Warnings implements Warner.
func (g *Guard) Warnings(ctx context.Context, archive string) []string {
	w, is := g.store.(Warner)
	if !is {
		return nil
	}
	list, err := guarded(ctx, g, call{what: "ask for its rules", onlyReads: true}, func(ctx context.Context) ([]string, error) {
		return w.Warnings(ctx, archive), nil
	})
	if err != nil {
		return []string{err.Error()}
	}
	return list
}
