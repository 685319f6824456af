package partition

import (
	"testing"
	"time"
)

// TestBucket: whatever is taken at once, and however the clock ticks, no more than the
// rate goes through over time, and no less.
func TestBucket(t *testing.T) {
	began := time.Unix(0, 0).UTC()
	for _, rate := range []int64{1, 1000, 10 << 20, 1<<63 - 1} {
		for _, batch := range []int64{1, 100_000, 1 << 20} {
			var b bucket
			now, taken, waited := began, int64(0), 0
			for n := 0; n < 10_000 && now.Sub(began) < time.Hour; n++ {
				room, wait := b.room(rate, now)
				if room > 0 {
					b.level -= float64(batch)
					taken += batch
					now = now.Add(time.Microsecond)
					continue
				}
				if wait <= 0 || wait > throttleLook {
					t.Fatalf("rate %d: a wait of %v", rate, wait)
				}
				waited++
				now = now.Add(wait)
			}
			// At once goes what a second brings, and a batch is not cut.
			fair := float64(rate) * (now.Sub(began).Seconds() + 1)
			if float64(taken) > fair+float64(batch) {
				t.Errorf("rate %d, batches of %d: %d bytes in %v", rate, batch, taken, now.Sub(began))
			}
			if waited > 0 && float64(taken) < fair/2 {
				t.Errorf("rate %d, batches of %d: only %d bytes in %v", rate, batch, taken, now.Sub(began))
			}
		}
	}
	var b bucket
	if room, wait := b.room(0, began); room != 0 || wait != throttleLook {
		t.Errorf("rate 0 lets %d bytes through, or looks again after %v", room, wait)
	}
}
