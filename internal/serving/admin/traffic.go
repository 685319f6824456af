package admin

import (
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// TrafficRoute is the path of Traffic, and TrafficPastRoute the same with Traffic.Past.
	TrafficRoute     = "/v1/traffic"
	TrafficPastRoute = TrafficRoute + "?past"
	// A broker notes its counters every TrafficStep, and keeps them for TrafficKept.
	TrafficStep = 5 * time.Second
	TrafficKept = 10 * time.Minute
)

// Traffic is what GET /v1/traffic answers: counters of one broker, of which two answers give rates. On an older
// broker, those of records fall when a partition leaves it, and Up and Past are missing.
type Traffic struct {
	Started   int64 `json:"started_ms"` // they count from then
	Up        int64 `json:"up_ms"`      // for so long, by a clock that nobody sets
	RecordsIn int64 `json:"records_in"` // from producers and coordinators, not from leaders
	BytesIn   int64 `json:"bytes_in"`
	BytesOut  int64 `json:"bytes_out"` // to consumers
	// Flushes are group commits, and FlushMicros the time in them.
	Flushes     int64 `json:"flushes"`
	FlushMicros int64 `json:"flush_micros"`
	// Acks counts produce requests by the microseconds that they took at most.
	Acks map[int64]int64 `json:"acks_by_micros"`
	// Past are the counters of earlier moments, the oldest first.
	Past []Traffic `json:"past,omitempty"`
}

// TrafficLog is the recent past of a broker's counters. The zero value is empty, and it is safe for concurrent use.
type TrafficLog struct {
	mu    sync.Mutex
	notes []Traffic
}

// Add notes the counters, and forgets the oldest.
func (l *TrafficLog) Add(t Traffic) {
	const notesMax = int(TrafficKept/TrafficStep) + 2 // one on each side of the time that is kept
	l.mu.Lock()
	defer l.mu.Unlock()
	if last := len(l.notes) - 1; last >= 0 && maps.Equal(l.notes[last].Acks, t.Acks) { // an idle broker keeps one map
		t.Acks = l.notes[last].Acks
	}
	if len(l.notes) == notesMax {
		l.notes = slices.Delete(l.notes, 0, 1)
	}
	l.notes = append(l.notes, t)
}

func (l *TrafficLog) all() []Traffic {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.notes)
}

// traffic answers GET /v1/traffic.
func traffic(o Options) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var past []Traffic
		if r.URL.Query().Has("past") && o.TrafficLog != nil {
			past = o.TrafficLog.all() // first, so that none is newer than the present
		}
		now := o.Traffic()
		now.Past = past
		answer(w, now)
	}
}
