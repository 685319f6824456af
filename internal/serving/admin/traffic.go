package admin

import (
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// TrafficRoute returns a broker's Traffic counters. TrafficPastRoute also fills in Traffic.Past.
	TrafficRoute     = "/v1/traffic"
	TrafficPastRoute = TrafficRoute + "?past"
	// A broker samples its counters every TrafficStep, and keeps the samples for TrafficKept.
	TrafficStep = 5 * time.Second
	TrafficKept = 10 * time.Minute
)

// Traffic is the response of GET /v1/traffic: one broker's cumulative counters. Callers compute rates from two
// responses. On an older broker, the record counters decrease when a partition is moved away, and Up and Past are
// missing.
type Traffic struct {
	Started   int64 `json:"started_ms"` // The broker's start time, at which the counters were 0.
	Up        int64 `json:"up_ms"`      // The uptime, measured with the monotonic clock.
	RecordsIn int64 `json:"records_in"` // Records from producers and coordinators, excluding replication.
	BytesIn   int64 `json:"bytes_in"`
	BytesOut  int64 `json:"bytes_out"` // Bytes sent to consumers.
	// Flushes counts the flush rounds, each of which makes the appends of many partitions durable. FlushMicros is
	// their total duration.
	Flushes     int64 `json:"flushes"`
	FlushMicros int64 `json:"flush_micros"`
	// Acks is a histogram of produce latency. It maps each bucket's upper bound, in microseconds, to the number of
	// requests.
	Acks map[int64]int64 `json:"acks_by_micros"`
	// Past holds earlier samples of the counters, oldest first.
	Past []Traffic `json:"past,omitempty"`
}

// TrafficLog holds the recent samples of a broker's counters. The zero value is ready to use, and it is safe for
// concurrent use.
type TrafficLog struct {
	mu      sync.Mutex
	samples []Traffic
}

// Add appends a sample, and discards the oldest sample if the log is full.
func (l *TrafficLog) Add(t Traffic) {
	const notesMax = int(TrafficKept/TrafficStep) + 2 // One extra sample at each end of the retained period.
	l.mu.Lock()
	defer l.mu.Unlock()
	// Share the unchanged histogram, to save memory on an idle broker.
	if last := len(l.samples) - 1; last >= 0 && maps.Equal(l.samples[last].Acks, t.Acks) {
		t.Acks = l.samples[last].Acks
	}
	if len(l.samples) == notesMax {
		l.samples = slices.Delete(l.samples, 0, 1)
	}
	l.samples = append(l.samples, t)
}

func (l *TrafficLog) all() []Traffic {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.samples)
}

// traffic returns the handler for GET /v1/traffic.
func traffic(o Options) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var past []Traffic
		if r.URL.Query().Has("past") && o.TrafficLog != nil {
			past = o.TrafficLog.all() // Read the past samples first, so that none is newer than the current counters.
		}
		now := o.Traffic()
		now.Past = past
		answer(w, now)
	}
}
