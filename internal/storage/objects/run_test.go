package objects_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/objectstest"
)

// deadMount is a store whose puts block and ignore their context, like a dead network mount.
type deadMount struct {
	objects.Store
	back  chan struct{}
	calls atomic.Int32
}

func (d *deadMount) Put(context.Context, string, []byte) error {
	d.calls.Add(1)
	<-d.back
	return nil
}

func TestGuard_Conforms(t *testing.T) {
	_, d := mounted(t)
	objectstest.Conform(t, objects.NewGuard(d, clock.Real{}), 100)
}

func TestGuard_GivesUpOnHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &deadMount{back: make(chan struct{})}
		guard := objects.NewGuard(store, clock.Real{})
		for range objects.CallsMax + 3 {
			began := time.Now()
			objectstest.Fails(t, guard.Put(t.Context(), chunk, nil), objects.Hangs)
			if took := time.Since(began); took != objects.SilenceLimit {
				t.Fatalf("it gave up after %v", took)
			}
		}
		if calls := store.calls.Load(); calls != objects.CallsMax {
			t.Errorf("%d calls hang in the store, want %d", calls, objects.CallsMax)
		}
		close(store.back)
		objectstest.Put(t, guard, chunk, nil)
	})
}

func TestGuard_StopDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &deadMount{back: make(chan struct{})}
		defer close(store.back)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		if err := objects.NewGuard(store, clock.Real{}).Put(ctx, chunk, nil); err == nil || time.Since(began) != time.Second {
			t.Errorf("got error %v after %v", err, time.Since(began))
		}
	})
}
