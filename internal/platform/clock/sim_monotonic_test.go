package clock_test

import (
	"testing"
	"time"

	"holdfast/internal/platform/clock"
)

func TestMonotonicSim_JumpMovesNoDuration(t *testing.T) {
	start := time.Unix(1_800_000_000, 0)
	c := clock.NewMonotonicSim(start)
	before := c.Now()
	c.Advance(time.Second)
	c.Jump(-2500 * time.Millisecond)
	if passed, shown := c.Since(before), c.Now().UnixMilli()-start.UnixMilli(); passed != time.Second || shown != -1500 {
		t.Errorf("%s have passed and the clock has moved by %d ms, want 1s and -1500", passed, shown)
	}
}
