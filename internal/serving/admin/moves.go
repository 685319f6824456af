package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"
)

// The routes that the active controller answers, whichever member is asked.
const (
	// MovesRoute answers a planner.Status. With drain=IDS, decommission=IDS or balance=1 it is a preview.
	MovesRoute = "/v1/moves"
	// DeletedRoute answers planner.Deletions; with topics=0, without the list.
	DeletedRoute = "/v1/deleted"
)

// ErrBadQuery is wrapped by what Options.Planned says of a query that it cannot read.
var ErrBadQuery = errors.New("the query cannot be read")

// plannedWait bounds an answer over HTTP, whose client may wait for ever.
const plannedWait = 10 * time.Second

// planned answers both routes. Each answer has every broker asked, so only a few are under way at once.
func planned(ask func(ctx context.Context, route string, query url.Values) ([]byte, error)) http.HandlerFunc {
	turns := make(chan struct{}, scrapesInFlight)
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case turns <- struct{}{}:
		default:
			http.Error(w, "too many plans are asked for at once: ask again", http.StatusServiceUnavailable)
			return
		}
		defer func() { <-turns }()
		ctx, cancel := context.WithTimeout(r.Context(), plannedWait)
		defer cancel()
		body, err := ask(ctx, r.URL.Path, r.URL.Query())
		switch {
		case errors.Is(err, ErrBadQuery):
			http.Error(w, err.Error(), http.StatusBadRequest)
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		default:
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write(body) // who has left needs no answer
		}
	}
}

// Moves is what the planner has left to do.
type Moves struct {
	Running, Planned, Stuck int
	BytesLeft               int64
	DeletedTopics           int
}

func (e emitter) moves(m *Moves) {
	if m == nil {
		return
	}
	const help = "Partitions of a drain, a balance or a replacement that are moving, wait for their turn, or cannot move. " +
		"On the active controller."
	e.gauge("holdfast_moves", help, float64(m.Running), "state", "running")
	e.gauge("holdfast_moves", help, float64(m.Planned), "state", "planned")
	e.gauge("holdfast_moves", help, float64(m.Stuck), "state", "stuck")
	e.gauge("holdfast_moves_left_bytes", "Bytes that these moves have still to copy. On the active controller.", float64(m.BytesLeft))
	e.gauge("holdfast_deleted_topics", "Deleted topics that can come back. On the active controller.", float64(m.DeletedTopics))
}
