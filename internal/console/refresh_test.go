package console

import (
	"slices"
	"testing"
	"time"
)

func TestPace_SlowsPagesDownWhileManyAreOpen(t *testing.T) {
	var p refreshLimiter
	now := time.Unix(0, 0)
	for _, c := range []struct {
		pages int
		want  time.Duration
	}{{1, time.Second}, {4, time.Second}, {8, 2 * time.Second}, {300, 3 * time.Second}, {1, time.Second}} {
		due := make([]time.Time, c.pages)
		for i := range due {
			due[i] = now.Add(time.Duration(i) * time.Millisecond)
		}
		var granted time.Duration
		for end := now.Add(10 * time.Second); now.Before(end); {
			now = slices.MinFunc(due, time.Time.Compare)
			granted = p.grant(now, time.Second)
			due[slices.Index(due, now)] = now.Add(granted)
		}
		if granted != c.want || len(p.open) > openPagesMax {
			t.Errorf("%d pages: every %v, want %v; %d are counted", c.pages, granted, c.want, len(p.open))
		}
		now = now.Add(time.Minute) // long enough for all pages to count as closed
	}
}
