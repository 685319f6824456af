package clock_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
)

// TestWall_SetMovesNoTimeThatPasses: what a wall clock shows is set, and two readings
// are as far from each other as they were; in a bubble and outside.
func TestWall_SetMovesNoTimeThatPasses(t *testing.T) {
	check := func(t *testing.T) {
		for _, skew := range []time.Duration{time.Hour, -time.Hour, 0} {
			w := &clock.Wall{}
			before, really := w.Now(), time.Now()
			w.Set(skew)
			w.Sleep(time.Millisecond)
			after := w.Now()
			if passed := after.Sub(before); passed < time.Millisecond || passed > time.Minute || w.Since(before) < passed {
				t.Errorf("set by %v: %v have passed", skew, passed)
			}
			if shown := after.Round(0).Sub(really.Round(0)) - skew; shown < time.Millisecond || shown > time.Minute {
				t.Errorf("set by %v: it shows %v", skew, after)
			}
		}
	}
	t.Run("outside", check)
	t.Run("bubble", func(t *testing.T) { synctest.Test(t, check) })
}
