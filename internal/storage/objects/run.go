package objects

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/permit"
)

const (
	// CallsMax is how many calls a Guard lets into its store at once. One that hangs keeps its place.
	CallsMax = 24
	// CallLimit bounds a call with its retries. A chunk of 16 MiB needs 1.1 Mbit/s for that.
	CallLimit = 2 * time.Minute
)

// Guard is a store whose callers can give up. A call to a dead NFS server never returns.
type Guard struct {
	store  Store
	clock  clock.Clock
	places chan struct{}
}

// NewGuard wraps a store.
func NewGuard(store Store, c clock.Clock) *Guard {
	return &Guard{store: store, clock: c, places: make(chan struct{}, CallsMax)}
}

// Put implements Store.
func (g *Guard) Put(ctx context.Context, name string, content []byte) error {
	_, err := guarded(ctx, g, "put "+name, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, g.store.Put(ctx, name, content)
	})
	return err
}

// Get implements Store.
func (g *Guard) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	return guarded(ctx, g, "get "+name, func(ctx context.Context) ([]byte, error) { return g.store.Get(ctx, name, from, most) })
}

// List implements Store.
func (g *Guard) List(ctx context.Context, dir string) ([]Entry, error) {
	return guarded(ctx, g, "list "+dir+"/", func(ctx context.Context) ([]Entry, error) { return g.store.List(ctx, dir) })
}

// Delete implements Store.
func (g *Guard) Delete(ctx context.Context, allowed permit.Objects, name string) error {
	_, err := guarded(ctx, g, "delete "+name, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, g.store.Delete(ctx, allowed, name)
	})
	return err
}

// DeleteAll implements Store. Each batch is a call.
func (g *Guard) DeleteAll(ctx context.Context, allowed permit.Objects, names []string) (int, error) {
	return InBatches(allowed, names, func(batch []string) (int, error) {
		batch = slices.Clone(batch) // a call that hangs outlives this one
		return guarded(ctx, g, "delete "+batch[0], func(ctx context.Context) (int, error) { return g.store.DeleteAll(ctx, allowed, batch) })
	})
}

func guarded[T any](ctx context.Context, g *Guard, what string, call func(context.Context) (T, error)) (none T, _ error) {
	ctx, cancel := clock.Within(ctx, g.clock, CallLimit)
	defer cancel()
	type outcome struct {
		value T
		err   error
	}
	began, done := g.clock.Now(), make(chan outcome, 1)
	select {
	case g.places <- struct{}{}:
		go func() {
			defer func() { <-g.places }()
			value, err := call(ctx)
			done <- outcome{value, err}
		}()
	case <-ctx.Done():
	}
	select {
	case o := <-done:
		return o.value, o.err
	case <-ctx.Done():
		return none, Errorf(Hangs, "%s: the store has not answered for %v", what, g.clock.Since(began).Round(time.Second))
	}
}

// Warner is a store that can tell what endangers its objects, as the lifecycle rules of a bucket do.
type Warner interface {
	// Warnings each say what to do.
	Warnings(ctx context.Context) []string
}

// Warnings implements Warner.
func (g *Guard) Warnings(ctx context.Context) []string {
	w, is := g.store.(Warner)
	if !is {
		return nil
	}
	list, err := guarded(ctx, g, "ask for its rules", func(ctx context.Context) ([]string, error) { return w.Warnings(ctx), nil })
	if err != nil {
		return []string{err.Error()}
	}
	return list
}
