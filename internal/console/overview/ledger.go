package overview

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/ops/health"
	"holdfast/internal/serving/report"
)

const (
	ledgerEvery  = 4 * time.Second
	entriesShown = 5
)

// ledger holds the loss ledger entries to display, with counts over the whole ledger.
type ledger struct {
	Entries             []report.Incident
	Total, Losses, Open int
	Pager               console.Pager
}

// readLedger reads the cluster's loss ledger. Open entries come first, and both open and other entries are sorted
// newest first.
func readLedger(ctx context.Context, r *console.Request) (l ledger, err error) {
	endpoints, err := r.AdminEndpoints()
	if err != nil {
		return l, err
	}
	entries, err := health.LossLedger(ctx, endpoints, "the cluster")
	if err != nil {
		return l, err
	}
	var others []report.Incident
	for _, x := range slices.Backward(entries) {
		if x.Loss {
			l.Losses++
		}
		if x.Open {
			l.Entries = append(l.Entries, x)
		} else {
			others = append(others, x)
		}
	}
	l.Open, l.Total = len(l.Entries), len(entries)
	l.Entries = append(l.Entries, others...)
	return l, nil
}

func newestEntries(r *console.Request) (ledger, error) {
	l, err := console.CachedIfReady(r, "", ledgerEvery, func(ctx context.Context) (ledger, error) { return readLedger(ctx, r) })
	l.Entries = first(l.Entries, entriesShown)
	return l, err
}

func ledgerPage(r *console.Request) error {
	sees, err := r.MaySeeCluster()
	if err != nil {
		return err
	}
	if !sees {
		return &ops.BrokerError{Err: kerr.ClusterAuthorizationFailed,
			Message: string(r.User) + " needs the Describe permission on the cluster"}
	}
	l, err := console.Cached(r, "", ledgerEvery, func(ctx context.Context) (ledger, error) { return readLedger(ctx, r) })
	if err != nil {
		return err
	}
	l.Entries, l.Pager = console.Paginate(r, l.Entries)
	return r.Render(console.Page{Title: "Loss ledger", Section: "/", Template: "ledger", Data: l, Live: ledgerEvery,
		Lead: "Every loss, forced decision and destructive change. Retention, compaction and trims are in the brokers' logs."})
}
