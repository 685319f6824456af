//go:build rig

package compat_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// openID is a local OpenID provider. Its OAuth clients are defined in testdata/openid.
type openID struct {
	t       *testing.T
	program program
	port    int
	log     string
	proc    *rig.Process
}

// These are the provider's OAuth client ids. Each has the password rig.Password.
const (
	forHoldfast  = "rig"       // tokens are valid for an hour
	forElsewhere = "elsewhere" // tokens are for another audience
	forASecond   = "brief"     // tokens expire after a second
)

func startOpenID(t *testing.T) *openID {
	t.Helper()
	o := &openID{t: t, port: rig.FreePort(t), log: filepath.Join(t.TempDir(), "openid.log"), program: install(t, client{
		name: "oidc-provider", dir: "openid", needs: []string{"node", "npm"}, deps: []string{"package.json"},
		fetch: []string{"npm", "install", "--no-audit", "--no-fund", "--no-package-lock", "--silent"},
	})}
	o.start()
	return o
}

func (o *openID) start() {
	o.t.Helper()
	var err error
	o.proc, err = rig.Start(rig.Command{Path: "node", Args: []string{"main.mjs", fmt.Sprint(o.port)}, Dir: o.program.dir, Log: o.log})
	if err != nil {
		o.t.Fatal(err)
	}
	o.t.Cleanup(o.proc.Kill)
	for until := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if _, err = o.ask(forHoldfast); err == nil {
			return
		}
		if !o.proc.Alive() || time.Now().After(until) {
			o.t.Fatalf("the OpenID provider gives no tokens: %v\n%s", err, o.proc.Tail(2000))
		}
	}
}

func (o *openID) issuer() string   { return fmt.Sprintf("http://127.0.0.1:%d", o.port) }
func (o *openID) endpoint() string { return o.issuer() + "/token" }

// settings returns the settings with which a broker accepts the provider's tokens.
func (o *openID) settings() []string {
	return []string{"sasl.oauthbearer.jwks.endpoint.url=" + o.issuer() + "/jwks", "sasl.oauthbearer.expected.issuer=" + o.issuer(),
		"sasl.oauthbearer.expected.audience=holdfast", "sasl.oauthbearer.clock.skew.seconds=0"}
}

// token fetches an access token for the given OAuth client id.
func (o *openID) token(client string) string {
	o.t.Helper()
	token, err := o.ask(client)
	if err != nil {
		o.t.Fatal(err)
	}
	return token
}

func (o *openID) ask(client string) (string, error) {
	form := url.Values{"grant_type": {"client_credentials"}, "scope": {"kafka"}}
	q, err := http.NewRequest(http.MethodPost, o.endpoint(), strings.NewReader(form.Encode()))
	if err != nil {
		return "", err
	}
	q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	q.SetBasicAuth(client, rig.Password)
	p, err := (&http.Client{Timeout: 10 * time.Second}).Do(q)
	if err != nil {
		return "", err
	}
	defer p.Body.Close()
	var answer struct {
		Token string `json:"access_token"`
	}
	if err := json.NewDecoder(p.Body).Decode(&answer); err != nil || answer.Token == "" {
		return "", fmt.Errorf("the OpenID provider answers %s without a token (%v)", p.Status, err)
	}
	return answer.Token, nil
}
