// Package acklatency provides a lock-free histogram of request latencies. Package api records produce latencies in
// it, and the console charts them.
package acklatency

import (
	"math"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
)

const (
	// Each bucket's upper bound is 19% above the previous one. The last bound is 2^27 microseconds, or about two
	// minutes.
	bucketsPerDoubling = 4
	bucketsMax         = 27*bucketsPerDoubling + 1
)

// Histogram counts requests by latency. Recording a request costs one clock read and one atomic addition.
type Histogram struct {
	buckets [bucketsMax]atomic.Int64
}

// Observe records the latency of a request that started at `began` and has just completed.
func (s *Histogram) Observe(began time.Time, now clock.Clock) {
	micros := max(1, now.Since(began).Microseconds())
	s.buckets[min(int(math.Ceil(bucketsPerDoubling*math.Log2(float64(micros)))), bucketsMax-1)].Add(1)
}

// Read returns the request counts of the non-empty buckets, keyed by each bucket's upper bound in microseconds.
func (s *Histogram) Read() map[int64]int64 {
	counts := map[int64]int64{}
	for i := range s.buckets {
		if n := s.buckets[i].Load(); n > 0 {
			counts[int64(math.Exp2(float64(i)/bucketsPerDoubling))] += n
		}
	}
	return counts
}
