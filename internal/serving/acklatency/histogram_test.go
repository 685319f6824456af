package acklatency

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
)

func TestStopwatch_CountsWhileNobodyLooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Histogram
		for _, took := range []time.Duration{1000 * time.Microsecond, 1024 * time.Microsecond, 0, time.Hour} {
			s.Observe(time.Now().Add(-took), clock.Real{})
		}
		if got := s.Read(); len(got) != 3 || got[1024] != 2 || got[1] != 1 || got[1<<27] != 1 {
			t.Errorf("got %v", got)
		}
	})
}
