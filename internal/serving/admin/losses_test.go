package admin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"holdfast/internal/serving/report"
)

func TestLossLedger_Metrics(t *testing.T) {
	look := func() View {
		return View{Losses: func() report.LossLedger {
			return report.LossLedger{Entries: []report.Incident{{Cause: "earlier-losses", Open: true, Folded: 7},
				{Cause: "records-lost", Open: true},
				{Cause: "records-lost"}}}
		}}
	}
	w := httptest.NewRecorder()
	New(Options{Look: look, Summary: look}).http.Handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for _, want := range []string{"\nholdfast_losses_unaccepted 8\n", "\nholdfast_loss_ledger_entries{cause=\"records-lost\"} 2\n"} {
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("no %q in\n%s", want, w.Body)
		}
	}
}
