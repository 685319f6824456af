//go:build linux

package main

import (
	"testing"
	"time"
)

func TestQueue_EndsTransfersAtItsLimits(t *testing.T) {
	for name, c := range map[string]struct {
		count, size int64
		want        time.Duration
	}{
		"latencies overlap": {10, 4096, time.Millisecond},
		"IOPS":              {2000, 4096, time.Second - burst + time.Millisecond},
		"bandwidth":         {125, 1e6, time.Second - burst + time.Millisecond},
	} {
		q := queue{latency: time.Millisecond, iops: 2000, bandwidth: 125e6}
		began := time.Unix(1000, 0)
		for range c.count {
			q.add(transfer{size: c.size}, began)
		}
		q.hangs = true
		if _, ok := q.take(began.Add(24 * time.Hour)); ok {
			t.Errorf("%s: a disk that hangs has answered", name)
		}
		q.hangs = false
		now := began
		for range c.count {
			now = now.Add(q.wait(now))
			q.take(now)
		}
		if got := now.Sub(began); got != c.want || len(q.waiting) > 0 {
			t.Errorf("%s: %d are left after %v, want none after %v", name, len(q.waiting), got, c.want)
		}
	}
}
