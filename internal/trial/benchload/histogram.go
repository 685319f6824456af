package benchload

import (
	"math"
	"math/bits"
	"time"
)

// precision is the number of leading bits of a duration that select its bucket. A bucket is then less than 1 %
// wide.
const precision = 8

// histogram counts durations in microseconds. Covering one second takes 1,800 buckets, and one hour 3,300.
type histogram struct {
	buckets     []int64
	count, most int64
}

func bucketOf(micros int64) int {
	shift := max(0, bits.Len64(uint64(micros))-precision)
	return shift<<(precision-1) + int(micros>>shift)
}

// highestIn returns the longest duration, in microseconds, that falls into the bucket.
func highestIn(bucket int) int64 {
	shift := max(0, bucket>>(precision-1)-1)
	return int64(bucket-shift<<(precision-1)+1)<<shift - 1
}

func (h *histogram) add(d time.Duration, times int64) {
	micros := max(0, d.Microseconds())
	bucket := bucketOf(micros)
	if bucket >= len(h.buckets) {
		h.buckets = append(h.buckets, make([]int64, bucket+1-len(h.buckets))...)
	}
	h.buckets[bucket] += times
	h.count += times
	h.most = max(h.most, micros)
}

// quantile returns the duration in milliseconds that the fraction `share` of all samples did not exceed. It rounds
// up to the bucket's upper bound.
func (h *histogram) quantile(share float64) float64 {
	left := int64(math.Ceil(share * float64(h.count)))
	for bucket, n := range h.buckets {
		if left -= n; left <= 0 {
			return float64(min(highestIn(bucket), h.most)) / 1000
		}
	}
	return 0
}

// percentiles returns the latency percentiles, or nil if the histogram is empty.
func (h *histogram) percentiles() *percentiles {
	if h.count == 0 {
		return nil
	}
	return &percentiles{P50: h.quantile(0.5), P90: h.quantile(0.9), P99: h.quantile(0.99), P999: h.quantile(0.999), Max: h.quantile(1)}
}
