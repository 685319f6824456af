package stopwatch

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
)

func TestStopwatch_CountsOnlyWhileSomebodyLooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Stopwatch
		request := func() { s.Stop(time.Now().Add(-1024*time.Microsecond), clock.Real{}) }
		request()
		if got := s.Read(time.Now()); len(got) > 0 {
			t.Errorf("before the first look: %v", got)
		}
		request()
		time.Sleep(stopwatchRuns + time.Second)
		request()
		if got := s.Read(time.Now()); len(got) != 1 || got[1024] != 1 {
			t.Errorf("got %v, want one of 1024 microseconds", got)
		}
	})
}
