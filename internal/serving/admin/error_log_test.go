package admin

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestServer_LogsHandshakeFailuresAtDebugLevelAndPanicsAsErrors(t *testing.T) {
	var logged bytes.Buffer
	broken := func() View { panic("broken view") }
	log := slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug}))
	server := httptest.NewUnstartedServer(nil)
	server.Config = New(Options{Look: broken, Summary: broken, Log: log}).http
	server.StartTLS()
	for _, scheme := range []string{"http://", "https://"} {
		if response, err := server.Client().Get(scheme + server.Listener.Addr().String() + "/readyz"); err == nil {
			_, _ = io.Copy(io.Discard, response.Body)
			_ = response.Body.Close()
			if response.StatusCode == http.StatusOK {
				t.Errorf("the request with %s succeeded", scheme)
			}
		}
	}
	server.Close()
	for _, want := range []string{
		`level=DEBUG msg="admin listener error" error="http: TLS handshake error`,
		`level=ERROR msg="admin listener error" error="http: panic serving`,
	} {
		if !strings.Contains(logged.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, &logged)
		}
	}
}
