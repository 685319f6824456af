// Package stopwatch times requests.
package stopwatch

import (
	"math"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
)

const (
	// Each bucket ends 19% later than the one before it, the last one after 2^27 microseconds, or two minutes.
	bucketsPerDoubling = 4
	bucketsMax         = 27*bucketsPerDoubling + 1
)

// Stopwatch counts how long requests take. A request pays a look at the clock and one atomic addition.
type Stopwatch struct {
	buckets [bucketsMax]atomic.Int64
}

// Stop counts a request that has ended.
func (s *Stopwatch) Stop(began time.Time, now clock.Clock) {
	micros := max(1, now.Since(began).Microseconds())
	s.buckets[min(int(math.Ceil(bucketsPerDoubling*math.Log2(float64(micros)))), bucketsMax-1)].Add(1)
}

// Read returns the counts by the microseconds that the requests took at most.
func (s *Stopwatch) Read() map[int64]int64 {
	counts := map[int64]int64{}
	for i := range s.buckets {
		if n := s.buckets[i].Load(); n > 0 {
			counts[int64(math.Exp2(float64(i)/bucketsPerDoubling))] += n
		}
	}
	return counts
}
