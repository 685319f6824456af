package admin

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/serving/report"
)

// However many transactions clients open, the report must stay bounded and include those in doubt, and no metric
// series may be added per transaction.
func TestTransactions_AreBounded(t *testing.T) {
	all := &healthcheck.Transactions{MaxTimeoutMs: 900_000}
	for range transactionsShown + 2 {
		all.Open = append(all.Open, healthcheck.OpenTransaction{Topic: "t", ID: "chosen-by-a-client", AgeMs: 5_000})
	}
	all.Open = append(all.Open, healthcheck.OpenTransaction{Topic: "t", Doubt: "lost"})
	all.Unfinished = []healthcheck.Transaction{{AgeMs: 719_000, TimeoutMs: 900_000}, {AgeMs: 720_000, TimeoutMs: 900_000}}
	look := func() View { return View{Transactions: all} }
	get := func(route string) string {
		w := httptest.NewRecorder()
		New(Options{Look: look, Summary: look, Profiles: ProfilesLoopback, Log: slog.New(slog.DiscardHandler)}).http.Handler.
			ServeHTTP(w, httptest.NewRequest(http.MethodGet, route, nil))
		return w.Body.String()
	}
	var s report.TransactionStatus
	if err := json.Unmarshal([]byte(get(report.TransactionsRoute.Path)), &s); err != nil {
		t.Fatal(err)
	}
	if len(s.Open) != transactionsShown || s.Hidden != 3 || s.Open[0].Doubt == "" {
		t.Errorf("%d are listed and %d hidden, and the first is %+v", len(s.Open), s.Hidden, s.Open[0])
	}
	metrics := get("/metrics")
	for _, line := range []string{"holdfast_transactions_in_doubt 1", "holdfast_transactions_stuck 0",
		"holdfast_transaction_oldest_seconds 5", "holdfast_transactions_long 1"} {
		if !strings.Contains(metrics, "\n"+line+"\n") {
			t.Errorf("the metrics lack %q", line)
		}
	}
	if strings.Contains(metrics, "chosen-by-a-client") {
		t.Error("a transactional id is a label")
	}
}
