package ops

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"testing"
)

// The password may be sent only over TLS or to the local machine, unless the client already sends it in plaintext.
func TestDoorLogin_PasswordsStayPrivate(t *testing.T) {
	var user string
	answer := http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) { user, _, _ = q.BasicAuth() })
	plain, encrypted := httptest.NewServer(answer), httptest.NewTLSServer(answer)
	defer plain.Close()
	defer encrypted.Close()
	trusting := encrypted.Client().Transport.(*http.Transport).TLSClientConfig
	for _, c := range []struct {
		login AdminLogin
		url   string
		want  string
	}{
		{AdminLogin{}, plain.URL, ""},
		{AdminLogin{User: "ann"}, plain.URL, "ann"},
		{AdminLogin{User: "ann", tls: trusting}, encrypted.URL, "ann"},
		{AdminLogin{User: "ann", tls: &tls.Config{}}, encrypted.URL, ""}, // untrusted certificate
	} {
		user = ""
		q, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.url, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := c.login.Do(q); err == nil {
			_ = got.Body.Close()
		}
		if user != c.want {
			t.Errorf("%s hears of user %q, want %q", c.url, user, c.want)
		}
	}
}
