package console

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
)

func seatIn(t *testing.T, b *budget) *userState {
	return &userState{cache: &cache{ctx: t.Context(), clock: clock.Real{}, budget: b, log: slog.New(slog.DiscardHandler)}}
}

func TestBudget_BoundsWhatAllSeatsKeep(t *testing.T) {
	var shared budget
	type value struct{ rows map[int][]*string }
	text, loads := strings.Repeat("x", cachedBytesMax/4), 0
	all := []*userState{seatIn(t, &shared), seatIn(t, &shared), seatIn(t, &shared), seatIn(t, &shared)}
	for _, step := range []struct{ seat, loads int }{{0, 1}, {1, 2}, {2, 3}, {0, 3}, {3, 4}, {0, 4}, {1, 5}} {
		_, err := Cached(&Request{state: all[step.seat]}, "", time.Hour, func(context.Context) (*value, error) {
			loads++
			return &value{map[int][]*string{0: {&text, &text}}}, nil
		})
		if err != nil || loads != step.loads || shared.bytes > cachedBytesMax {
			t.Fatalf("%+v: %d loads, %d bytes, %v", step, loads, shared.bytes, err)
		}
	}
	for _, x := range all {
		x.cache.clear()
	}
	if shared.bytes != 0 {
		t.Errorf("%d bytes are left", shared.bytes)
	}
}

func TestBudget_LoadsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var shared budget
		var begun, refused atomic.Int64
		var all sync.WaitGroup
		for range 20 {
			all.Go(func() {
				_, err := Cached(&Request{state: seatIn(t, &shared)}, "", time.Hour, func(context.Context) (int, error) {
					begun.Add(1)
					time.Sleep(4 * time.Second)
					return 0, nil
				})
				if err == errBusy {
					refused.Add(1)
				}
			})
		}
		synctest.Wait()
		_, err := CachedIfReady(&Request{state: seatIn(t, &shared)}, "", 0, func(context.Context) (string, error) { return "", nil })
		if begun.Load() != concurrentLoads || err != nil {
			t.Errorf("%d loads at once; one of another type: %v", begun.Load(), err)
		}
		if all.Wait(); refused.Load() != 14 {
			t.Errorf("%d were refused, but three pairs begin in time", refused.Load())
		}
		time.Sleep(2 * loadSlotWait)
	})
}
