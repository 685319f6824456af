package admin

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strings"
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

// MirrorsRoute returns the status of all mirror links as mirrorcall.Links. The query ?link=NAME selects a single
// link.
const MirrorsRoute = "/v1/mirrors"

// ArchiveRoute returns the cluster-wide status of the backup archive as an archivecall.Status.
const ArchiveRoute = "/v1/archive"

// TieredRoute returns only the field Tier of an archivecall.Status, with all tiered topics. It asks no other broker.
const (
	TieredQuery = "tiered"
	TieredRoute = ArchiveRoute + "?" + TieredQuery
)

// reportRoutes returns the read-only routes under /v1. Both Reports and the admin listener serve them.
func reportRoutes(o Options) *http.ServeMux {
	if o.Brief == nil {
		o.Brief = o.Summary
	}
	if o.Transactions == nil {
		o.Transactions = o.Look
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/status", orIntroduction(o.Brief, afterRecheck(o.Recheck, status(o.Summary))))
	mux.HandleFunc("GET "+PartitionsRoute, orRefusing(o, selected(o, partitionStatuses)))
	mux.HandleFunc("GET "+UnsettledRoute, unsettled(o.Brief))
	mux.HandleFunc("GET "+RisksRoute, margin(o.Summary))
	mux.HandleFunc("GET "+WeakAcksRoute, selected(o, weakAckStatus))
	mux.HandleFunc("GET "+TrafficRoute, traffic(o))
	mux.HandleFunc("GET /v1/access", accessStatus(o.Summary))
	mux.HandleFunc("GET "+LossesRoute, lossLedger(o.Brief))
	mux.HandleFunc("GET "+TransactionsRoute, transactionStatus(o.Transactions))
	if o.Planned != nil {
		planned := clusterReport(o.Planned)
		mux.HandleFunc("GET "+MovesRoute, planned)
		mux.HandleFunc("GET "+DeletedRoute, planned)
		mux.HandleFunc("GET "+LoadRoute, planned)
	}
	if o.Connections != nil {
		mux.HandleFunc("GET "+ConnectionsRoute, connections(o))
	}
	if o.Archive != nil {
		mux.HandleFunc("GET "+ArchiveRoute, clusterReport(o.Archive))
	}
	if o.Producers != nil {
		mux.HandleFunc("GET "+ProducersRoute, clusterReport(o.Producers))
	}
	if o.Mirrors != nil {
		mux.HandleFunc("GET "+MirrorsRoute, clusterReport(o.Mirrors))
	}
	return mux
}

// Get returns the response body of a GET request for the route, which may include a query.
func (r *Reports) Get(ctx context.Context, route string) ([]byte, error) {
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
	if got.status != http.StatusOK {
		return nil, fmt.Errorf("status %d: %s", got.status, strings.TrimSpace(got.String()))
	}
	return got.Bytes(), nil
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
