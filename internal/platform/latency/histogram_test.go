package latency

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

func TestHistogram_ABucketEndsAtItsBound(t *testing.T) {
	for i := range bucketsMax - 1 {
		var h Histogram
		h.Observe(upperBound(i))
		h.Observe(upperBound(i) + 1)
		want := map[int64]int64{upperBound(i).Microseconds(): 1, upperBound(i + 1).Microseconds(): 1}
		if got := h.Fine(); len(got) != 2 || !maps.Equal(got, want) {
			t.Errorf("the bound of bucket %d and 1 ns more are counted as %v, want %v", i, got, want)
		}
	}
}

func TestHistogram_CoarseBucketsAreCumulative(t *testing.T) {
	var h Histogram
	for _, d := range []time.Duration{-time.Second, 0, time.Millisecond, 400 * time.Millisecond, time.Hour} {
		h.Observe(d)
	}
	c := h.Coarse()
	if c.Count != 5 || c.Seconds != 3600.401 {
		t.Errorf("count and sum = %d and %v, want 5 and 3600.401", c.Count, c.Seconds)
	}
	got := ""
	for _, bound := range slices.Sorted(maps.Keys(c.AtMost)) {
		got += fmt.Sprintf("%v:%d ", bound, c.AtMost[bound])
	}
	const want = "0.00025:2 0.0005:2 0.001:3 0.002:3 0.004:3 0.008:3 0.016:3 0.032:3 0.064:3 0.128:3 0.256:3 " +
		"0.512:4 1.024:4 2.048:4 4.096:4 8.192:4 "
	if got != want {
		t.Errorf("buckets = %s, want %s", got, want)
	}
}

func BenchmarkObserve(b *testing.B) {
	var h Histogram
	b.ReportAllocs()
	for d := time.Duration(0); b.Loop(); d += 997 {
		h.Observe(d)
	}
}
