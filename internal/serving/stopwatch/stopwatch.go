// Package stopwatch times requests while somebody looks.
package stopwatch

import (
	"math"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
)

const (
	// stopwatchRuns is how long a Stopwatch counts after it was read.
	stopwatchRuns = 15 * time.Second
	// Each bucket ends 19% later than the one before it, the last one after 2^27 microseconds, or two minutes.
	bucketsPerDoubling = 4
	bucketsMax         = 27*bucketsPerDoubling + 1
)

// Stopwatch counts how long requests take, but only while somebody reads it. Otherwise a request pays one atomic load.
type Stopwatch struct {
	until   atomic.Int64 // nanoseconds since 1970
	buckets [bucketsMax]atomic.Int64
}

// Stop counts a request that has ended.
func (s *Stopwatch) Stop(began time.Time, now clock.Clock) {
	if began.UnixNano() >= s.until.Load() {
		return
	}
	micros := max(1, now.Since(began).Microseconds())
	s.buckets[min(int(math.Ceil(bucketsPerDoubling*math.Log2(float64(micros)))), bucketsMax-1)].Add(1)
}

// Read returns the counts by the microseconds that the requests took at most, and keeps the Stopwatch running.
func (s *Stopwatch) Read(now time.Time) map[int64]int64 {
	s.until.Store(now.Add(stopwatchRuns).UnixNano())
	counts := map[int64]int64{}
	for i := range s.buckets {
		if n := s.buckets[i].Load(); n > 0 {
			counts[int64(math.Exp2(float64(i)/bucketsPerDoubling))] += n
		}
	}
	return counts
}
