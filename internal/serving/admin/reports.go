package admin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// Reports serves the admin routes under /v1 without an HTTP listener, so that a broker can also offer them over the
// Kafka protocol. The caller must authorize the requests. Reports is safe for concurrent use.
type Reports struct {
	routes *http.ServeMux
	slots  chan struct{} // Limits concurrent reports like metrics scrapes, because each may collect a whole View.
}

// NewReports creates a Reports. It uses only the functions in Options that supply the data of the /v1 routes.
func NewReports(o Options) *Reports {
	return &Reports{routes: reportRoutes(o), slots: make(chan struct{}, scrapesInFlight)}
}

// reportRoutes returns the read-only routes under /v1. Both Reports and the admin listener serve them.
func reportRoutes(o Options) *http.ServeMux {
	if o.Brief == nil {
		o.Brief = o.Summary
	}
	if o.Transactions == nil {
		o.Transactions = o.Look
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+report.StatusRoute.Path, orIntroduction(o.Brief, afterRecheck(o.Recheck, status(o.Summary))))
	mux.HandleFunc("GET "+report.PartitionsRoute.Path, orRefusing(o, selected(o, partitionStatuses)))
	mux.HandleFunc("GET "+report.UnsettledRoute.Path, unsettled(o.Brief))
	mux.HandleFunc("GET "+report.RisksRoute.Path, margin(o.Summary))
	mux.HandleFunc("GET "+report.WeakAcksRoute.Path, selected(o, weakAckStatus))
	mux.HandleFunc("GET "+report.TrafficRoute.Path, traffic(o))
	mux.HandleFunc("GET "+report.AccessRoute.Path, accessStatus(o.Summary))
	mux.HandleFunc("GET "+report.LossesRoute.Path, lossLedger(o.Brief))
	mux.HandleFunc("GET "+report.TransactionsRoute.Path, transactionStatus(o.Transactions))
	if o.Planned != nil {
		planned := clusterReport(o.Planned)
		mux.HandleFunc("GET "+report.MovesRoute.Path, planned)
		mux.HandleFunc("GET "+report.DeletedRoute.Path, planned)
		mux.HandleFunc("GET "+report.LoadRoute.Path, planned)
	}
	if o.Connections != nil {
		mux.HandleFunc("GET "+report.ConnectionsRoute.Path, connections(o))
	}
	if o.Users != nil {
		mux.HandleFunc("GET "+report.UsersRoute.Path, userStats(o.Users))
	}
	if o.Archive != nil {
		mux.HandleFunc("GET "+report.ArchiveRoute.Path, clusterReport(o.Archive))
	}
	if o.Producers != nil {
		mux.HandleFunc("GET "+report.ProducersRoute.Path, clusterReport(o.Producers))
	}
	if o.Mirrors != nil {
		mux.HandleFunc("GET "+report.MirrorsRoute.Path, clusterReport(o.Mirrors))
	}
	return mux
}

// UnknownRouteError is the message of a broker that does not have a route. The message begins with "status 404", because
// older commands look for those words.
type UnknownRouteError string

// Error implements error.
func (e UnknownRouteError) Error() string { return string(e) }

// Unwrap returns the error code of the response.
func (UnknownRouteError) Unwrap() error { return kafka.ErrUnsupportedVersion }

// FetchReport implements report.Source. The route may include a query.
func (r *Reports) FetchReport(ctx context.Context, route string) ([]byte, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, route, nil)
	if err != nil {
		return nil, fmt.Errorf("read the route: %w", err)
	}
	select {
	case r.slots <- struct{}{}:
	case <-ctx.Done():
		return nil, fmt.Errorf("too many reports are asked for at once: %w", ctx.Err())
	}
	defer func() { <-r.slots }()
	got := responseBuffer{header: http.Header{}, status: http.StatusOK}
	r.routes.ServeHTTP(&got, q)
	if got.status == http.StatusOK {
		return got.Bytes(), nil
	}
	text := fmt.Sprintf("status %d: %s", got.status, strings.TrimSpace(got.String()))
	if got.status == http.StatusNotFound {
		return nil, UnknownRouteError(text)
	}
	return nil, errors.New(text)
}

// responseBuffer is an http.ResponseWriter that stores the response in memory.
type responseBuffer struct {
	bytes.Buffer
	header http.Header
	status int
}

// Header implements http.ResponseWriter.
func (r *responseBuffer) Header() http.Header { return r.header }

// WriteHeader implements http.ResponseWriter.
func (r *responseBuffer) WriteHeader(status int) { r.status = status }
