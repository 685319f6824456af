package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/serving/admin"
)

// A session cookie is worth as much as a password, so single sign-on has the same rule for unencrypted connections.
func TestSingleSignOn_NotInClear(t *testing.T) {
	settings := &config.Broker{}
	settings.AdminConsole, settings.ConsoleOIDC = "auto", &config.ConsoleOIDC{}
	console := New(Options{Host: loneHost{entry: admin.Entry{Enforced: true}}, Config: settings, Env: env.NewReal()})
	defer console.Close()
	for _, path := range []string{oidcPath, oidcCallbackPath} {
		got := httptest.NewRecorder()
		console.ServeHTTP(got, httptest.NewRequest(http.MethodGet, "http://127.0.0.1:9644"+path, nil)) // The client is not on loopback.
		if page := got.Body.String(); got.Code != http.StatusForbidden || !strings.Contains(page, "not encrypted") ||
			strings.Contains(page, `id="sso"`) {
			t.Errorf("%s gets %d: %s", path, got.Code, page)
		}
	}
}
