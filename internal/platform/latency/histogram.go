// Package latency provides the lock-free histogram with which a broker times requests, fsyncs and the waits for its
// followers. The console charts its fine buckets, and Prometheus gets coarser ones.
package latency

import (
	"math/bits"
	"sync/atomic"
	"time"
)

// The first four buckets are one unit wide. From there on, each doubling is divided into four buckets of equal width,
// up to about two minutes. The last bucket also counts everything longer.
const (
	unit       = time.Millisecond / 64
	bucketsMax = 88
)

// The bounds for Prometheus double from coarseMin to coarseMax. Each is also the bound of a fine bucket.
const (
	coarseMin = 250 * time.Microsecond
	coarseMax = coarseMin << 15
)

// Histogram counts durations. The zero value is ready to use, and it is safe for concurrent use.
type Histogram struct {
	micros  atomic.Int64 // micros is the sum of all durations. In nanoseconds, a busy broker could overflow it.
	buckets [bucketsMax]atomic.Uint64
}

// Observe counts one duration, and a negative one as zero. It costs two atomic additions.
func (h *Histogram) Observe(d time.Duration) {
	units := uint64(max(d-1, 0) / unit)
	shift := max(bits.Len64(units)-3, 0)
	h.buckets[min(4*shift+int(units>>shift), bucketsMax-1)].Add(1)
	if d > 0 {
		h.micros.Add(int64((d + time.Microsecond/2) / time.Microsecond))
	}
}

// upperBound returns the longest duration that the bucket counts.
func upperBound(bucket int) time.Duration {
	shift := max(bucket/4-1, 0)
	return time.Duration(bucket-4*shift+1) * unit << shift
}

// Fine returns the counts of the non-empty buckets, keyed by each bucket's upper bound in microseconds.
func (h *Histogram) Fine() map[int64]int64 {
	counts := map[int64]int64{}
	for i := range h.buckets {
		if n := h.buckets[i].Load(); n > 0 {
			counts[upperBound(i).Microseconds()] = int64(n)
		}
	}
	return counts
}

// Cumulative is a histogram in the form that Prometheus uses.
type Cumulative struct {
	Count   uint64
	Seconds float64            // Seconds is the sum of all durations.
	AtMost  map[float64]uint64 // AtMost maps each of 16 bounds, in seconds, to the number of durations up to it.
}

// Coarse returns the counts for Prometheus.
func (h *Histogram) Coarse() Cumulative {
	c := Cumulative{Seconds: float64(h.micros.Load()) / 1e6, AtMost: map[float64]uint64{}}
	next := coarseMin
	for i := range h.buckets {
		c.Count += h.buckets[i].Load()
		if upperBound(i) == next && next <= coarseMax {
			// Duration.Seconds would round twice, and the label of the bucket could get a long tail of digits.
			c.AtMost[float64(next)/float64(time.Second)] = c.Count
			next *= 2
		}
	}
	return c
}
