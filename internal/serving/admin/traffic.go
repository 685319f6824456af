package admin

import (
	"maps"
	"net/http"
	"slices"
	"sync"

	"holdfast/internal/serving/report"
)

// TrafficLog holds the recent samples of a broker's counters. The zero value is ready to use, and it is safe for
// concurrent use.
type TrafficLog struct {
	mu      sync.Mutex
	samples []report.Traffic
}

// Add appends a sample, and discards the oldest sample if the log is full.
func (l *TrafficLog) Add(t report.Traffic) {
	const notesMax = int(report.TrafficKept/report.TrafficStep) + 2 // One extra sample at each end of the retained period.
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

func (l *TrafficLog) all() []report.Traffic {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.samples)
}

// traffic returns the handler for GET /v1/traffic.
func traffic(o Options) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var past []report.Traffic
		if r.URL.Query().Has("past") && o.TrafficLog != nil {
			past = o.TrafficLog.all() // Read the past samples first, so that none is newer than the current counters.
		}
		now := o.Traffic()
		now.Past = past
		answer(w, now)
	}
}
