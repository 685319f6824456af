package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// series holds one value for each second of a workload.
type series []float64

func (s series) String() string {
	words := make([]string, len(s))
	for i, v := range s {
		words[i] = fmt.Sprintf("%.2f", v)
	}
	return "each[" + strings.Join(words, " ") + "]"
}

// rates samples `count` every second until ctx ends, and returns its increase per second, multiplied by `scale`.
func rates(ctx context.Context, count *atomic.Int64, scale float64) (s series) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for was, then := count.Load(), time.Now(); ; {
		select {
		case <-ctx.Done():
			return s
		case <-tick.C:
		}
		is, now := count.Load(), time.Now()
		s = append(s, float64(is-was)*scale/now.Sub(then).Seconds())
		was, then = is, now
	}
}

// timeline holds one latency histogram, in microseconds, for each second of a workload.
type timeline struct {
	mu      sync.Mutex
	seconds []*hdrhistogram.Histogram
}

// add records the latency `took` of an operation that was scheduled at `due` after the workload's start.
func (t *timeline) add(due, took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	at := int(due / time.Second)
	for len(t.seconds) <= at {
		t.seconds = append(t.seconds, hdrhistogram.New(1, time.Hour.Microseconds(), 2))
	}
	_ = t.seconds[at].RecordValue(took.Microseconds()) // Only a latency above one hour is rejected.
}

// p99 returns the 99th percentile latency of each second, in milliseconds.
func (t *timeline) p99() (s series) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, h := range t.seconds {
		s = append(s, float64(h.ValueAtQuantile(99))/1000)
	}
	return s
}
