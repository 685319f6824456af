package client

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

func with(t *testing.T, options ...string) Settings {
	t.Helper()
	var s Settings
	var err error
	for _, o := range options {
		name, value, _ := strings.Cut(o, "=")
		if s, err = s.With(name, value); err != nil {
			t.Fatalf("%s: %v", o, err)
		}
	}
	return s
}

func TestProperties_AreSortedAndFound(t *testing.T) {
	for _, p := range Properties() {
		if found, ok := Find(p.Name); !ok || found.Name != p.Name {
			t.Errorf("%s is not found", p.Name)
		}
		if (p.set == nil) != (p.Doc == "") {
			t.Errorf("%s needs either a meaning and an effect, or neither", p.Name)
		}
		secret := strings.Contains(p.Name, "password") || strings.Contains(p.Name, "secret") || strings.HasSuffix(p.Name, ".token")
		if secret && !p.Secret {
			t.Errorf("%s is shown", p.Name)
		}
	}
}

// If two properties set the same thing, even under different names, the later one wins.
func TestSettings_TheLastPropertyWins(t *testing.T) {
	const line = `a.ScramLoginModule required username="old" password="old";`
	s := with(t, "security.protocol=sasl_plaintext", "sasl.mechanism=SCRAM-SHA-256", "sasl.jaas.config="+line, "sasl.username=new")
	if s.User() != "new" || s.password != "old" {
		t.Errorf("%q %q", s.User(), s.password)
	}
	if s = with(t, "sasl.username=old", "sasl.jaas.config="+strings.ReplaceAll(line, "old", "new"),
		"security.protocol=SASL_SSL"); s.User() != "new" || s.Mechanism() != kafka.ScramSHA512 {
		t.Errorf("%+v", s)
	}
	if s = with(t, "ssl.truststore.password=x", "ssl.truststore.location=a", "ssl.ca.location=b"); s.truststore.file != "b" ||
		s.truststore.password != "" {
		t.Errorf("%+v", s.truststore)
	}
}

func TestSettings_TLSVersions(t *testing.T) {
	c, err := with(t, "security.protocol=SSL", "ssl.enabled.protocols=TLSv1.2,TLSv1.1").TLS(vfs.OS{})
	if err != nil || c.MinVersion != tls.VersionTLS12 || c.MaxVersion != tls.VersionTLS12 {
		t.Errorf("%+v, %v", c, err)
	}
}

// first returns the client's initial SASL message.
func first(t *testing.T, s Settings) (string, error) {
	t.Helper()
	all, err := s.SASL(vfs.OS{})
	if err != nil {
		t.Fatal(err)
	}
	_, sent, err := all[0].Authenticate(context.Background(), "")
	return string(sent), err
}

func TestTokens_GivenOrFromAFile(t *testing.T) {
	file := t.TempDir() + "/token"
	oauth := []string{"security.protocol=SASL_SSL", "sasl.mechanism=OAUTHBEARER"}
	for _, o := range []string{"sasl.oauthbearer.token=abc", "sasl.oauthbearer.token.endpoint.url=file://" + file} {
		if err := os.WriteFile(file, []byte("abc\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		s := with(t, append(slices.Clone(oauth), o, "sasl.oauthbearer.extensions=a=1,b=2")...)
		if sent, err := first(t, s); err != nil || sent != "n,,\x01auth=Bearer abc\x01a=1\x01b=2\x01\x01" {
			t.Errorf("%q, %v", sent, err)
		}
	}
}

// The client credentials in a JAAS line obtain a token, which is cached while it is valid. An endpoint's error is
// quoted, and redirects are not followed, so that the secret is not sent elsewhere.
func TestTokens_FromAnEndpoint(t *testing.T) {
	asked := 0
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked++
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.URL.Path == "/moved":
			http.Redirect(w, r, "/token", http.StatusTemporaryRedirect)
		case r.Header.Get("Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte("id:hush")) ||
			r.FormValue("scope") != "kafka" ||
			r.FormValue("grant_type") != "client_credentials":
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error":"invalid_client","error_description":"`+strings.Repeat("no ", 1000)+`"}`)
		default:
			fmt.Fprint(w, `{"access_token":"abc","token_type":"Bearer","expires_in":3600}`)
		}
	}))
	defer web.Close()
	options := func(path, secret string) []string {
		return []string{"security.protocol=SASL_SSL", "sasl.oauthbearer.token.endpoint.url=" + web.URL + path,
			`sasl.jaas.config=a.OAuthBearerLoginModule required clientId="id" clientSecret="` + secret + `" scope="kafka";`}
	}
	all, err := with(t, options("/token", "hush")...).SASL(vfs.OS{})
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if _, sent, err := all[0].Authenticate(context.Background(), ""); err != nil || !strings.Contains(string(sent), "Bearer abc\x01") {
			t.Errorf("%q, %v", sent, err)
		}
	}
	if asked != 1 {
		t.Errorf("the endpoint was asked %d times", asked)
	}
	for path, says := range map[string]string{"/token": "invalid_client", "/moved": "it redirects"} {
		_, err := first(t, with(t, options(path, "hushed")...))
		var token *TokenError
		if !errors.As(err, &token) || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "hush") ||
			len(err.Error()) > 400 {
			t.Errorf("%s: %v", path, err)
		}
	}
}

// No property from a file or the environment may cause a panic.
func FuzzSettings(f *testing.F) {
	f.Add("sasl.jaas.config", `a.B required username="x" password="y";`)
	f.Add("sasl.oauthbearer.token.endpoint.url", "file:///x")
	f.Add("ssl.ca.pem", "-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----")
	f.Add("ssl.keystore.key", "-----BEGIN PRIVATE KEY-----")
	f.Fuzz(func(t *testing.T, name, value string) {
		s, err := Settings{protocol: SASLSSL, user: "u", password: "p"}.With(name, value)
		if err != nil {
			return
		}
		none := vfs.NewMem(1)
		_, _ = s.TLS(none)
		_, _ = s.SASL(none)
	})
}
