package admin

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"testing"

	"holdfast/internal/protocol/kafka"
)

// Every route except /livez and /readyz must be authorized, however the path is spelled, and denials must map to
// the right HTTP status.
func TestGate(t *testing.T) {
	var asked []HTTPCaller
	answer := kafka.ErrNone
	gate := func(_ context.Context, v HTTPCaller) (kafka.ErrorCode, string) {
		asked = append(asked, v)
		return answer, "log in"
	}
	look := func() View { return View{} }
	o := Options{Look: look, Summary: look, Profiles: ProfilesAll, Gate: gate, Log: slog.New(slog.DiscardHandler)}
	o.Select = selectAmong(look)
	h := New(o).http.Handler
	get := func(path string) *httptest.ResponseRecorder {
		r := httptest.NewRequest("GET", path, nil)
		r.SetBasicAuth("ann", "secret")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w
	}
	for _, path := range []string{"/livez", "/readyz"} {
		if w := get(path); w.Code != 200 || len(asked) != 0 {
			t.Error(path, w.Code, asked)
		}
	}
	for _, x := range []struct {
		code kafka.ErrorCode
		want int
	}{
		{kafka.ErrNone, 200}, {kafka.ErrSaslAuthenticationFailed, 401}, {kafka.ErrThrottlingQuotaExceeded, 429},
		{kafka.ErrClusterAuthorizationFailed, 403}, {kafka.ErrUnknownServerError, 403},
	} {
		answer = x.code
		for _, path := range []string{"/metrics", "/healthz", "/v1/status", "/v1/partitions?topic=t",
			"/debug/pprof/cmdline", "/readyz/../metrics", "//livez"} {
			asked = nil
			w := get(path)
			if len(asked) != 1 || asked[0].User != "ann" || asked[0].Password != "secret" {
				t.Errorf("%s asked %v", path, asked)
			}
			if (w.Code == 200 || w.Code == 307) != (x.code == kafka.ErrNone) || x.code != kafka.ErrNone && w.Code != x.want {
				t.Errorf("%s with %v: %d %s", path, x.code, w.Code, w.Body)
			}
			if (w.Header().Get("WWW-Authenticate") != "") != (x.want == 401) {
				t.Error(path, w.Header())
			}
		}
	}
}
