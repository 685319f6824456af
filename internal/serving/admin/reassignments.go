package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"
)

// ErrBadQuery is wrapped in the error that Options.Planned returns for an invalid URL query.
var ErrBadQuery = errors.New("the query cannot be read")

// clusterReportTimeout limits the time to build a cluster-wide report, because an HTTP client may have no timeout
// of its own.
const clusterReportTimeout = 10 * time.Second

// clusterReport returns the handler for a route whose response is gathered from all brokers. Such requests are
// expensive, so only a few may run at once, and the rest get status 503.
func clusterReport(ask func(ctx context.Context, route string, query url.Values) ([]byte, error)) http.HandlerFunc {
	turns := make(chan struct{}, scrapesInFlight)
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case turns <- struct{}{}:
		default:
			http.Error(w, "too many plans are asked for at once: ask again", http.StatusServiceUnavailable)
			return
		}
		defer func() { <-turns }()
		ctx, cancel := context.WithTimeout(r.Context(), clusterReportTimeout)
		defer cancel()
		body, err := ask(ctx, r.URL.Path, r.URL.Query())
		switch {
		case errors.Is(err, ErrBadQuery):
			http.Error(w, err.Error(), http.StatusBadRequest)
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		default:
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write(body) // A write error only means that the client has disconnected.
		}
	}
}

// Reassignments counts the work that the reassignment planner has left to do.
type Reassignments struct {
	Running, Planned, Stuck int
	BytesLeft               int64
	DeletedTopics           int
	// Continuous is true if continuous balancing is on. BudgetLeft is what is left of its daily budget, in bytes.
	Continuous bool
	BudgetLeft int64
}

func (e emitter) reassignments(m *Reassignments) {
	if m == nil {
		return
	}
	const help = "Reassignments of a drain, a balance or a replacement that are running, planned or stuck. " +
		"On the active controller."
	e.gauge("holdfast_moves", help, float64(m.Running), "state", "running")
	e.gauge("holdfast_moves", help, float64(m.Planned), "state", "planned")
	e.gauge("holdfast_moves", help, float64(m.Stuck), "state", "stuck")
	e.gauge("holdfast_moves_left_bytes", "Bytes that drains, balances and replacements have still to copy. On the active controller.",
		float64(m.BytesLeft))
	e.gauge("holdfast_deleted_topics", "Deleted topics that can come back. On the active controller.", float64(m.DeletedTopics))
	if m.Continuous {
		e.gauge("holdfast_balance_budget_left_bytes", "Bytes that continuous balancing may still copy within its daily budget. "+
			"On the active controller, while continuous balancing is on.", float64(m.BudgetLeft))
	}
}
