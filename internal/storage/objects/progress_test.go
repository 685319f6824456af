package objects_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/objectstest"
)

func TestGuard_ASlowDirectoryGetsThrough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, d := mounted(t)
		guard, content := objects.NewGuard(d, clock.Real{}), make([]byte, 16<<20)
		objectstest.Begin(t, guard)
		disk.SetLatency(clock.Real{}, func(op vfs.Op, _ string, n int) time.Duration {
			if op != vfs.OpRead && op != vfs.OpWrite {
				return 0
			}
			return time.Duration(n) * time.Second / 15_625 // an eighth of 1 Mbit/s
		})
		began := time.Now()
		objectstest.Put(t, guard, chunk, content)
		objectstest.Has(t, guard, chunk, content)
		if took := time.Since(began); took < 30*time.Minute {
			t.Errorf("it took only %v", took)
		}
	})
}

// patchy is a store whose puts take an hour but report progress throughout. Gets hang for names that end in "lost".
type patchy struct {
	objects.Store
	back chan struct{}
	hung atomic.Int32
}

func (*patchy) Put(ctx context.Context, _ string, _ []byte) error {
	for range 360 {
		time.Sleep(10 * time.Second)
		objects.ReportProgress(ctx)
	}
	return nil
}

func (p *patchy) Get(_ context.Context, name string, _ int64, _ int) ([]byte, error) {
	if strings.HasSuffix(name, "lost") {
		p.hung.Add(1)
		<-p.back
	}
	return nil, nil
}

func TestGuard_ACheckWaitsBesideBusyUploads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard := objects.NewGuard(&patchy{}, clock.Real{})
		var puts sync.WaitGroup
		defer puts.Wait()
		for range objects.CallsMax {
			puts.Go(func() { objectstest.Fails(t, guard.Put(t.Context(), chunk, nil), "") })
		}
		synctest.Wait()
		_, err := guard.Get(objects.WithIdleTimeout(t.Context(), 15*time.Second), chunk, 0, 1)
		must(t, err)
	})
}

func TestGuard_SilenceStillEndsACall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &patchy{back: make(chan struct{})}
		defer close(store.back)
		guard, impatient := objects.NewGuard(store, clock.Real{}), objects.WithIdleTimeout(t.Context(), 15*time.Second)
		endsAfter := func(name string, want time.Duration) {
			began := time.Now()
			_, err := guard.Get(impatient, name, 0, 1)
			if objectstest.Fails(t, err, objects.Hangs); time.Since(began) != want {
				t.Errorf("get %s has ended after %v, want %v", name, time.Since(began), want)
			}
		}
		endsAfter("alone-lost", 15*time.Second)
		var put sync.WaitGroup
		defer put.Wait()
		put.Go(func() { objectstest.Fails(t, guard.Put(t.Context(), chunk, nil), "") })
		endsAfter("beside-an-upload-lost", objects.SilenceLimit)
	})
}

func TestGuard_LostFilesUseUpNoPlaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &patchy{back: make(chan struct{})}
		guard := objects.NewGuard(store, clock.Real{})
		for i := range 2 * objects.CallsMax {
			for range 5 {
				_, err := guard.Get(t.Context(), fmt.Sprint(i, "-lost"), 0, 1)
				objectstest.Fails(t, err, objects.Hangs)
			}
		}
		if _, err := guard.Get(t.Context(), chunk, 0, 1); err != nil || store.hung.Load() != 2*objects.CallsMax {
			t.Errorf("%d reads hang, and another one has the error %v", store.hung.Load(), err)
		}
		close(store.back)
		_, err := guard.Get(t.Context(), fmt.Sprint(2*objects.CallsMax-1, "-lost"), 0, 1)
		must(t, err)
	})
}
