package topics

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"holdfast/internal/ops"
	"holdfast/internal/serving/report"
)

func TestListenerURL(t *testing.T) {
	for _, admin := range []string{"h:1", "http://h:1", "http://h:1/", "http://h:1/metrics", "http://h:1/metrics/", "h:1/metrics"} {
		if got := listenerURL(admin); got != "http://h:1" {
			t.Errorf("%s: %s", admin, got)
		}
	}
}

func TestListenerWeakAcks_ReadsMetricsOnlyWithoutTheRoute(t *testing.T) {
	for status, want := range map[int]string{http.StatusOK: "1 3 <nil>", http.StatusNotFound: "2 4 <nil>", http.StatusForbidden: "403"} {
		listener := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/metrics" {
				fmt.Fprint(w, whoTells+`{broker="2"} 1`+"\n"+weakByPartition+`{topic="t",acks="1"} 4`+"\n")
				return
			}
			w.WriteHeader(status)
			fmt.Fprint(w, `{"broker":1,"topics":{"t":{"acks_1":3}}}`)
		}))
		broker, counts, err := listenerWeakAcks(t.Context(), ops.AdminListener{URL: listener.URL}, report.WeakAcksRoute.With("?topic=t"))
		if got := fmt.Sprintf("%s %d %v", broker, counts["t"].One, err); !strings.Contains(got, want) {
			t.Errorf("with status %d: %s, want %s", status, got, want)
		}
		listener.Close()
	}
}
