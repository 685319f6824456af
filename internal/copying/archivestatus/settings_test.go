package archivestatus_test

import (
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
)

// Simulates backups for three times the history period: the number of restore points must stay below the
// controller's limit. A point is kept for one history period after the next point is stored.
func TestPace_NoSettingsReachTheLimitOfTheController(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for _, c := range []struct {
		interval, history time.Duration
		isTooMuch         bool
	}{{15 * time.Minute, year, false}, {5 * time.Minute, year, true}, {time.Second, year, true}, {time.Second, 24 * time.Hour, true}} {
		var kept []time.Duration
		slowed := false
		for now := time.Duration(0); now < 3*c.history; {
			kept = append(kept, now)
			for len(kept) > 1 && kept[1]+c.history <= now {
				kept = kept[1:]
			}
			if len(kept) >= controller.PointsMax {
				t.Fatalf("%+v: backups stop after %v", c, now)
			}
			pace := archivecall.EffectiveInterval(len(kept), c.interval, c.history)
			now, slowed = now+pace, slowed || pace > c.interval
		}
		if _, warns := archivestatus.SettingsFinding(c.interval, c.history); warns != c.isTooMuch || slowed != c.isTooMuch {
			t.Errorf("%+v: warns: %t, slowed: %t", c, warns, slowed)
		}
	}
}
