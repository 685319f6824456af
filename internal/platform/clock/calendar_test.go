package clock_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
)

// TestCalendar: what a clock shows that was set ahead counts after a day, and every
// other correction at once.
func TestCalendar(t *testing.T) {
	type step struct {
		set      time.Duration // the wall clock, from the right time
		after    time.Duration
		believed time.Duration // from the right time
	}
	for name, steps := range map[string][]step{
		"as it goes":              {{0, time.Hour, 0}, {0, 48 * time.Hour, 0}},
		"an hour ahead and right": {{time.Hour, time.Minute, 0}, {time.Hour, 5 * time.Hour, 0}, {0, time.Minute, 0}, {0, 30 * time.Hour, 0}},
		"an hour ahead for good":  {{time.Hour, time.Minute, 0}, {time.Hour, 23 * time.Hour, 0}, {time.Hour, 2 * time.Hour, time.Hour}},
		"two leaps":               {{time.Hour, time.Minute, 0}, {2 * time.Hour, time.Minute, 0}, {time.Hour, time.Minute, 0}, {0, time.Minute, 0}},
		"an hour back and right":  {{-time.Hour, time.Minute, -time.Hour}, {0, time.Minute, -time.Hour}, {0, 25 * time.Hour, 0}},
		"by seconds":              {{30 * time.Second, time.Minute, 30 * time.Second}, {0, time.Minute, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var c clock.Calendar
				w := &clock.Wall{}
				c.Look(w)
				for i, s := range steps {
					w.Set(s.set)
					w.Sleep(s.after)
					_, got, _ := c.Look(w)
					if want := time.Now().Add(s.believed); got.UnixMilli() != want.UnixMilli() {
						t.Errorf("step %d: %v from the right time, want %v", i, got.Round(0).Sub(time.Now()), s.believed)
					}
				}
			})
		})
	}
}
