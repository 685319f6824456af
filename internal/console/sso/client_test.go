package sso

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/console/sso/ssotest"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/security/certs/certstest"
	"holdfast/internal/security/login"
)

type (
	claims   = ssotest.Claims
	behavior = ssotest.Behavior
)

// steppedClock shows a time that only the test advances. Its timers are real.
type steppedClock struct {
	clock.Real
	nanos atomic.Int64
}

func (c *steppedClock) Now() time.Time                  { return time.Unix(1_800_000_000, c.nanos.Load()) }
func (c *steppedClock) Since(t time.Time) time.Duration { return c.Now().Sub(t) }
func (c *steppedClock) advance(d time.Duration)         { c.nanos.Add(int64(d)) }

// fixture is a Client with a mock provider, and with a listener's rules for access tokens.
type fixture struct {
	*Client
	t        *testing.T
	provider *ssotest.Provider
	clock    *steppedClock
	lacksKey atomic.Bool // lacksKey makes the listener's key set empty.
}

func newFixture(t *testing.T, serve func(http.Handler) *httptest.Server) *fixture {
	f := &fixture{t: t, clock: &steppedClock{}}
	f.provider = ssotest.Start(t, serve, f.clock.Now)
	keys, err := login.ParseKeys(f.provider.Keys())
	must(t, err)
	tokens := config.Tokens{Issuer: f.provider.URL, Audiences: []string{ssotest.Audience}, UserClaim: "sub", Skew: 30 * time.Second}
	ground := env.NewReal()
	ground.Clock = f.clock
	f.Client = New(t.Context(), Options{Env: ground, Log: slog.New(slog.DiscardHandler),
		Settings: &config.ConsoleOIDC{ClientID: ssotest.ClientID, Secret: ssotest.Secret, Scopes: []string{"openid"}, Tokens: tokens},
		CheckToken: func(_ context.Context, _, token string) (login.Identity, error) {
			listener := login.ListenerRules(f.o.Settings.Tokens)
			rules := listener.ForConsole(f.o.Settings)
			if f.lacksKey.Load() {
				return rules.Validate(token, login.KeySet{}, f.clock.Now())
			}
			return rules.Validate(token, keys, f.clock.Now())
		}})
	return f
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

// begin starts a login, and returns its ticket and the provider's response.
func (f *fixture) begin() (string, url.Values) {
	f.t.Helper()
	begun, err := f.Begin(f.t.Context(), "https://console.example/back", "/topics")
	must(f.t, err)
	return begun.Ticket, f.provider.Authorize(begun.URL).Query()
}

func (f *fixture) finish(ticket string, response url.Values) (*Session, error) {
	s, _, err := f.Finish(f.t.Context(), ticket, response, "127.0.0.1:5")
	return s, err
}

func (f *fixture) logIn() *Session {
	f.t.Helper()
	s, err := f.finish(f.begin())
	must(f.t, err)
	return s
}

func TestLogin_ThePrincipalComesFromTheAccessToken(t *testing.T) {
	if who := newFixture(t, httptest.NewServer).logIn().Principal(); who != "User:alice" {
		t.Errorf("the principal is %s", who)
	}
}

func TestLogin_RefusesWrongTokens(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	past := f.clock.Now().Add(-time.Minute).Unix()
	for name, c := range map[string]struct {
		behavior
		want string
	}{
		"wrong nonce":           {behavior{IDToken: claims{"nonce": "another"}}, "nonce is wrong"},
		"no nonce":              {behavior{IDToken: claims{"nonce": nil}}, "nonce is wrong"},
		"ID token's audience":   {behavior{IDToken: claims{"aud": "wiki"}}, "expected audience"},
		"ID token's party":      {behavior{IDToken: claims{"aud": []string{"wiki", ssotest.ClientID}, "azp": "wiki"}}, "(azp)"},
		"ID token's issuer":     {behavior{IDToken: claims{"iss": "https://other.example"}}, "different provider"},
		"expired ID token":      {behavior{IDToken: claims{"exp": past}}, "ID token has expired"},
		"forged ID token":       {behavior{ForgesIDToken: true}, "signature"},
		"no ID token":           {behavior{TokenResponse: claims{"id_token": nil}}, "no ID token"},
		"access token audience": {behavior{AccessToken: claims{"aud": []string{"account"}}}, `audience is "account"`},
		"access token issuer":   {behavior{AccessToken: claims{"iss": "https://other.example"}}, `issuer is "https://other.example"`},
		"expired access token":  {behavior{AccessToken: claims{"exp": past}}, "expired"},
		"no user":               {behavior{AccessToken: claims{"sub": nil}}, "sasl.oauthbearer.sub.claim.name"},
		"opaque access token":   {behavior{TokenResponse: claims{"access_token": "hunter2"}}, "opaque"},
		"no access token":       {behavior{TokenResponse: claims{"access_token": nil}}, "missing access_token"},
		"refused secret":        {behavior{Status: 401, TokenResponse: claims{"error": "invalid_client"}}, "the client secret"},
		"failing provider":      {behavior{Status: 502, TokenResponse: claims{"request": "hunter2"}}, "status 502"},
	} {
		t.Run(name, func(t *testing.T) {
			f.provider.Behave(c.behavior)
			s, err := f.finish(f.begin())
			if wantError(t, err, c.want); s != nil || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("there is a session, or the error quotes a secret: %v", err)
			}
		})
	}
	if len(f.usedStates) > 0 {
		t.Errorf("%d failed logins take memory", len(f.usedStates))
	}
}

func TestLogin_UnreadableKeysAreNoVerdictOnTheToken(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	f.provider.Behave(behavior{Metadata: claims{"jwks_uri": f.provider.URL + "/moved"}})
	_, err := f.finish(f.begin())
	wantError(t, err, "keys cannot be read, so the ID token was not checked")
}

func TestLogin_RefusesWrongResponses(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	_, ofAnother := f.begin()
	for _, c := range []struct{ name, value, want string }{
		{"state", ofAnother.Get("state"), "state is wrong"},
		{"state", "", "state is wrong"},
		{"code", ofAnother.Get("code"), "invalid_grant"}, // PKCE binds a code to its login.
		{"code", "", "no authorization code"},
		{"iss", "https://other.example", "comes from the issuer"},
		{"error", "access_denied", "give you access"},
		{"error", "invalid_scope", config.OIDCScopesKey},
	} {
		ticket, response := f.begin()
		response.Set(c.name, c.value)
		_, err := f.finish(ticket, response)
		wantError(t, err, c.want)
	}
}

func TestLogin_ATicketWorksOnceOnOneBrokerForTenMinutes(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	ticket, response := f.begin()
	lateTicket, lateResponse := f.begin()
	if _, _, err := New(t.Context(), f.o).Finish(t.Context(), ticket, response, ""); !errors.Is(err, errForeignTicket) {
		t.Errorf("another broker says: %v", err)
	}
	_, err := f.finish(ticket, response)
	must(t, err)
	if _, err := f.finish(ticket, response); !errors.Is(err, errReplayed) {
		t.Errorf("a replayed code gives: %v", err)
	}
	f.clock.advance(LoginTimeout)
	if _, err := f.finish(lateTicket, lateResponse); !errors.Is(err, errNoTicket) {
		t.Errorf("a late response gives: %v", err)
	}
}

func TestLogin_ALongAddressFitsIntoACookie(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	for size := 0; size < 6000; size += 100 {
		begun, err := f.Begin(t.Context(), "https://console.example/back", "/topics?q="+strings.Repeat("&", size))
		if err != nil || len(begun.Ticket) > 3000 {
			t.Fatalf("the ticket has %d bytes: %v", len(begun.Ticket), err)
		}
	}
}

func TestDiscovery_SaysWhatIsWrong(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	begin := func() error {
		f.clock.advance(discoveryTTL)
		_, err := f.Begin(t.Context(), "https://console.example/back", "/")
		return err
	}
	f.provider.Behave(behavior{Metadata: claims{"issuer": f.provider.URL + "/"}})
	wantError(t, begin(), "including any final slash")
	f.provider.Behave(behavior{Metadata: claims{"token_endpoint": "http://id.example/token"}})
	wantError(t, begin(), "https URL is required")
	f.provider.Behave(behavior{Metadata: claims{"padding": strings.Repeat("x", responseBytesMax)}})
	wantError(t, begin(), "too large")
	f.provider.Behave(behavior{})
	must(t, begin())
	f.provider.Close()
	wantError(t, begin(), "cannot reach the identity provider")
}

func TestLogin_PrivateCA(t *testing.T) {
	f := newFixture(t, httptest.NewTLSServer)
	_, err := f.Begin(t.Context(), "https://console.example/back", "/")
	wantError(t, err, "ssl.truststore.location")
	f.clock.advance(discoveryTTL)
	f.o.Settings.Tokens.Truststore.Certificates = certstest.Text("CERTIFICATE", f.provider.Certificate().Raw)
	f.logIn()
}

func TestLogin_RereadsTheSecretFile(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	f.o.Settings.Secret, f.o.Settings.SecretFile = "", filepath.Join(t.TempDir(), "secret")
	_, err := f.finish(f.begin())
	wantError(t, err, config.OIDCSecretFileKey)
	for text, want := range map[string]string{"\n": "the file is empty", "outdated": "invalid_client"} {
		must(t, os.WriteFile(f.o.Settings.SecretFile, []byte(text), 0o600))
		_, err = f.finish(f.begin())
		wantError(t, err, want)
	}
	must(t, os.WriteFile(f.o.Settings.SecretFile, []byte(ssotest.Secret+"\n"), 0o600))
	f.logIn()
}

func TestLogin_AuthenticatesTheClientAsTheProviderExpects(t *testing.T) {
	for _, secret := range []string{ssotest.Secret, ""} {
		f := newFixture(t, httptest.NewServer)
		f.o.Settings.Secret = secret
		methods := claims{"token_endpoint_auth_methods_supported": []string{"client_secret_post"}}
		if secret == "" {
			methods = nil
		}
		f.provider.Behave(behavior{Metadata: methods, OnGrant: func(r *http.Request) {
			_, _, isBasic := r.BasicAuth()
			if isBasic || r.FormValue("client_id") != ssotest.ClientID || r.FormValue("client_secret") != secret {
				t.Errorf("with the secret %q, the provider gets %v and %v", secret, r.Header, r.Form)
			}
		}})
		f.logIn()
	}
}

// No text opens as a ticket unless this Client has sealed it, and no token makes the advice panic.
func FuzzForeignText(f *testing.F) {
	c := New(f.Context(), Options{Env: env.NewReal()})
	other := New(f.Context(), c.o)
	for _, seed := range []string{"", ".", "e30.", "a.bnVsbA.c", "a.eyJhdWQiOlsxLCJhIl19.c", other.seal(other.newTicket("a", "/"))} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := c.open(text); err == nil {
			t.Errorf("%q opens as %+v", text, got)
		}
		if err := explainAccessToken(&config.ConsoleOIDC{}, text, login.ErrUnknownKey); !errors.Is(err, login.ErrUnknownKey) {
			t.Errorf("the cause is lost in %v", err)
		}
	})
}
