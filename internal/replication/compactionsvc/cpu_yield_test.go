package compactionsvc

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/env"
)

// A compaction round pauses, and takes twice as long, only while records are being appended.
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
