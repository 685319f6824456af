// Package ssotest runs a mock OpenID Connect provider on loopback, which logs a user in without a form and can be
// told to misbehave. Only tests use it.
package ssotest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"golang.org/x/oauth2"

	"holdfast/internal/platform/env"
)

// These are the console's registration at the provider, and the audience of the access tokens.
const (
	ClientID = "console"
	Secret   = "a secret/of+the:console"
	Audience = "kafka"
)

// TokenLifetime is how long the provider's tokens are valid.
const TokenLifetime = 4 * time.Minute

// Claims holds the claims of a token, or the members of another JSON object.
type Claims = map[string]any

// Behavior says how the provider deviates from its defaults. The entries of each Claims replace the default entries
// of the same name, and a nil value removes an entry.
type Behavior struct {
	Metadata, IDToken, AccessToken, TokenResponse Claims
	// Status, if not 0, is the HTTP status of the token endpoint, which then answers with TokenResponse only.
	Status int
	// ForgesIDToken signs the ID token with a key that the provider does not publish.
	ForgesIDToken bool
	// RefusesScopes refuses every token request that names scopes.
	RefusesScopes bool
	// OnGrant, if not nil, is called with each request to the token endpoint before the provider answers.
	OnGrant func(*http.Request)
}

// Provider is a running mock provider, whose issuer is its URL. It checks PKCE and rotates refresh tokens. It
// accepts a code more than once, so that tests see whether the console refuses a replay by itself.
type Provider struct {
	*httptest.Server
	t   testing.TB
	now func() time.Time

	mu            sync.Mutex
	behavior      Behavior
	key           jose.JSONWebKey
	codes         map[string]url.Values // codes maps each authorization code to its authorization request.
	refreshTokens map[string]bool       // refreshTokens holds the refresh tokens that have not been used.
}

// Start starts a provider with httptest.NewServer or httptest.NewTLSServer. The provider stops when the test ends.
func Start(t testing.TB, serve func(http.Handler) *httptest.Server, now func() time.Time) *Provider {
	p := &Provider{t: t, now: now, codes: map[string]url.Values{}, refreshTokens: map[string]bool{}}
	p.key = p.newKey()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /.well-known/openid-configuration", p.serveMetadata)
	mux.HandleFunc("GET /keys", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(p.Keys()) })
	mux.HandleFunc("GET /authorize", p.authorize)
	mux.HandleFunc("POST /token", p.serveTokens)
	p.Server = serve(mux)
	t.Cleanup(p.Close)
	return p
}

// Settings returns the broker settings for single sign-on with this provider, as KEY=VALUE.
func (p *Provider) Settings() []string {
	return []string{"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,OAUTHBEARER", "sasl.oauthbearer.expected.issuer=" + p.URL,
		"sasl.oauthbearer.jwks.endpoint.url=" + p.URL + "/keys", "sasl.oauthbearer.expected.audience=" + Audience,
		"admin.console.oidc.client.id=" + ClientID, "admin.console.oidc.client.secret=" + Secret}
}

// Behave replaces the provider's behavior.
func (p *Provider) Behave(b Behavior) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.behavior = b
}

// Keys returns the provider's JSON Web Key Set.
func (p *Provider) Keys() []byte {
	text, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{p.key.Public()}})
	p.check(err)
	return text
}

// Sign returns a token with the given claims, signed with the provider's key.
func (p *Provider) Sign(claims Claims) string { return p.sign(p.key, claims) }

// Authorize visits an authorization URL as a browser would, and returns the URL to which the provider redirects.
func (p *Provider) Authorize(address string) *url.URL {
	got := httptest.NewRecorder()
	p.authorize(got, httptest.NewRequest(http.MethodGet, address, nil))
	back, err := url.Parse(got.Header().Get("Location"))
	p.check(err)
	return back
}

func (p *Provider) check(err error) {
	if err != nil {
		p.t.Error(err)
	}
}

func (p *Provider) newKey() jose.JSONWebKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), nil) // GenerateKey ignores the reader, and uses the system's randomness.
	p.check(err)
	return jose.JSONWebKey{Key: key, KeyID: "first", Algorithm: string(jose.ES256), Use: "sig"}
}

func (p *Provider) serveMetadata(w http.ResponseWriter, _ *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	respond(w, http.StatusOK, changed(Claims{"issuer": p.URL, "authorization_endpoint": p.URL + "/authorize",
		"token_endpoint": p.URL + "/token", "jwks_uri": p.URL + "/keys", "id_token_signing_alg_values_supported": []string{"ES256"}},
		p.behavior.Metadata))
}

func (p *Provider) authorize(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	code, q := randomText(), r.URL.Query()
	p.codes[code] = q
	http.Redirect(w, r, q.Get("redirect_uri")+"?"+url.Values{"code": {code}, "state": {q.Get("state")}}.Encode(), http.StatusSeeOther)
}

func (p *Provider) serveTokens(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	b := p.behavior
	p.mu.Unlock()
	if b.OnGrant != nil {
		b.OnGrant(r)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	_, secret, isBasic := r.BasicAuth()
	asked := p.codes[r.FormValue("code")]
	isCode := asked.Get("code_challenge") == oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier")) &&
		asked.Get("redirect_uri") == r.FormValue("redirect_uri") && r.FormValue("grant_type") == "authorization_code"
	isUnknownScope := b.RefusesScopes && r.FormValue("scope") != ""
	isRefresh := p.refreshTokens[r.FormValue("refresh_token")] && r.FormValue("grant_type") == "refresh_token"
	switch {
	case b.Status != 0:
		respond(w, b.Status, b.TokenResponse)
	case isBasic && secret != url.QueryEscape(Secret):
		respond(w, http.StatusUnauthorized, Claims{"error": "invalid_client"})
	case isUnknownScope:
		respond(w, http.StatusBadRequest, Claims{"error": "invalid_scope"})
	case !isCode && !isRefresh:
		respond(w, http.StatusBadRequest, Claims{"error": "invalid_grant"})
	default:
		response := changed(p.issue(b, asked.Get("nonce")), b.TokenResponse)
		if fresh, rotates := response["refresh_token"].(string); rotates {
			delete(p.refreshTokens, r.FormValue("refresh_token"))
			p.refreshTokens[fresh] = true
		}
		respond(w, http.StatusOK, response)
	}
}

// issue returns a token response for the user alice.
func (p *Provider) issue(b Behavior, nonce string) Claims {
	idKey, expires := p.key, p.now().Add(TokenLifetime).Unix()
	if b.ForgesIDToken {
		idKey = p.newKey()
	}
	id := changed(Claims{"iss": p.URL, "sub": "the id of alice", "aud": ClientID, "exp": expires, "nonce": nonce}, b.IDToken)
	access := changed(Claims{"iss": p.URL, "sub": "alice", "aud": Audience, "exp": expires}, b.AccessToken)
	return Claims{"token_type": "Bearer", "refresh_token": randomText(), "id_token": p.sign(idKey, id),
		"access_token": p.sign(p.key, access)}
}

func (p *Provider) sign(key jose.JSONWebKey, claims Claims) string {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	p.check(err)
	token, err := jwt.Signed(signer).Claims(claims).Serialize()
	p.check(err)
	return token
}

func randomText() string {
	var random [16]byte
	env.SystemRand{}.Read(random[:])
	return hex.EncodeToString(random[:])
}

func changed(defaults, changes Claims) Claims {
	for name, value := range changes {
		if defaults[name] = value; value == nil {
			delete(defaults, name)
		}
	}
	return defaults
}

func respond(w http.ResponseWriter, status int, body Claims) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // A write error only means that the console has disconnected.
}
