package cli_test

import (
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/internal/security/certs/certstest"
)

// `config check` opens the configured key stores and trust stores, and reports the problems that a broker would
// find.
func TestConfigCheck_OpensCertificates(t *testing.T) {
	authority, dir := certstest.New(t), t.TempDir()
	pair := func(valid time.Duration) string {
		i := authority.Issue(t, pkix.Name{CommonName: "broker"}, valid)
		return i.KeyPEM(t) + i.PEM()
	}
	for name, text := range map[string]string{"good.pem": pair(time.Hour), "old.pem": pair(-time.Minute), "ca.pem": authority.PEM(),
		"old-ca.pem": authority.Intermediate(t, "old", -time.Minute).PEM()} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		text string
		code int
		want string
	}{
		{"ssl.keystore.location=DIR/good.pem", 0, "refused 0"},
		{"ssl.keystore.location=DIR/away.pem", 10, "refused   ssl.keystore.location=DIR/away.pem  (-:2)\n          listener SSL: "},
		{"ssl.keystore.location=DIR/ca.pem", 10, "refused   ssl.keystore.location=DIR/ca.pem"},
		{"ssl.keystore.location=DIR/old.pem", 0, "clients refuse its certificate, which expired on"},
		{"ssl.keystore.location=DIR/good.pem\nssl.client.auth=required\nssl.truststore.location=DIR/old-ca.pem", 0,
			`outlasts the authority "CN=old", which expired on`},
		{"ssl.keystore.location=DIR/good.pem\nssl.client.auth=required\nssl.truststore.location=DIR/away.pem", 10,
			"refused   ssl.truststore.location=DIR/away.pem  (-:4)"},
		{"ssl.keystore.location=DIR/good.pem\nlistener.name.ssl.ssl.keystore.location=DIR/away.pem", 10,
			"refused   listener.name.ssl.ssl.keystore.location=DIR/away.pem  (-:3)"},
		{"ssl.keystore.location=DIR/good.pem\nadmin.listen=https://127.0.0.1:9644\n" +
			"listener.name.admin.ssl.keystore.location=DIR/away.pem", 10, "listener ADMIN: "},
	} {
		here := func(s string) string { return strings.ReplaceAll(s, "DIR", dir) }
		hf(t, "listeners=SSL://127.0.0.1:9093\n"+here(c.text)+"\n", "config", "check", "-").want(t, c.code, here(c.want))
	}
}
