package compactionsvc

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/env"
)

// TestTurns_PauseOnlyBesideWrites: a round takes twice its time while records are written, and no longer otherwise.
func TestTurns_PauseOnlyBesideWrites(t *testing.T) {
	for writes, want := range []time.Duration{20 * time.Millisecond, 40 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			var appended int64
			began := time.Now()
			x := cpuYielder{clock: env.NewReal().Clock, appended: func() int64 { return appended }, began: began}
			for range 40 {
				<-time.After(workSliceMin / 2)
				appended += int64(writes)
				x.yield(t.Context())
			}
			if took := time.Since(began); took != want {
				t.Errorf("%d writes in each step: took %v, expected %v", writes, took, want)
			}
		})
	}
}
