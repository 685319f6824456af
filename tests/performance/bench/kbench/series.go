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

// series is one figure for each second of a load.
type series []float64

func (s series) String() string {
	words := make([]string, len(s))
	for i, v := range s {
		words[i] = fmt.Sprintf("%.2f", v)
	}
	return "each[" + strings.Join(words, " ") + "]"
}

// rates says by how much count grew in each second until ctx ended, multiplied by scale.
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

// timeline has a histogram of microseconds for each second.
type timeline struct {
	mu      sync.Mutex
	seconds []*hdrhistogram.Histogram
}

// add takes down how long something took that was due so long after the start.
func (t *timeline) add(due, took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	at := int(due / time.Second)
	for len(t.seconds) <= at {
		t.seconds = append(t.seconds, hdrhistogram.New(1, time.Hour.Microseconds(), 2))
	}
	_ = t.seconds[at].RecordValue(took.Microseconds()) // only what is longer than an hour is refused
}

// p99 is in milliseconds.
func (t *timeline) p99() (s series) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, h := range t.seconds {
		s = append(s, float64(h.ValueAtQuantile(99))/1000)
	}
	return s
}
