package sso

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/certs"
)

const (
	// providerTimeout limits one request to the provider.
	providerTimeout = 10 * time.Second
	// discoveryTTL is how long logins share the result of one discovery. It is short so that a visitor is told when
	// the provider is down, instead of being redirected there.
	discoveryTTL     = 5 * time.Second
	responseBytesMax = 1 << 20
	secretBytesMax   = 4 << 10
)

// provider is an OIDC provider whose metadata has been read.
type provider struct {
	*oidc.Provider
	// authStyle is how the provider expects a client secret. Package oauth2 could find the style by trying both, but
	// would then send a refused code or refresh token twice.
	authStyle oauth2.AuthStyle
	scopes    []string // scopes are the scopes to request at a login.
}

// discovery is one attempt to read the provider's metadata. The other fields are valid after `done` is closed.
type discovery struct {
	done     chan struct{}
	finished time.Time // finished is guarded by Client.mu, and is zero while the attempt runs.
	provider *provider
	err      error
}

// discover returns the provider's current metadata. Concurrent callers share one request.
func (c *Client) discover(ctx context.Context) (*provider, error) {
	c.mu.Lock()
	d := c.discovery
	if d == nil || !d.finished.IsZero() && c.o.Env.Clock.Since(d.finished) >= discoveryTTL {
		d = &discovery{done: make(chan struct{})}
		c.discovery = d
		go c.runDiscovery(d)
	}
	c.mu.Unlock()
	select {
	case <-d.done:
		return d.provider, d.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *Client) runDiscovery(d *discovery) {
	defer close(d.done)
	if d.provider, d.err = c.readMetadata(); d.err != nil {
		c.warn("single sign-on to the console is unavailable", "error", d.err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	d.finished = c.o.Env.Clock.Now()
	if d.err == nil {
		c.provider = d.provider
	}
}

// currentProvider returns the latest metadata. The result is not nil once Begin has issued a ticket.
func (c *Client) currentProvider() *provider {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.provider
}

// readMetadata fetches and checks the provider's discovery document.
func (c *Client) readMetadata() (*provider, error) {
	issuer := c.o.Settings.Tokens.Issuer
	found, err := oidc.NewProvider(c.withHTTPClient(c.ctx), issuer)
	if err != nil {
		return nil, explainDiscovery(issuer, err)
	}
	var metadata struct {
		Keys        string   `json:"jwks_uri"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
		Scopes      any      `json:"scopes_supported"` // A malformed list must not prevent logins.
	}
	if err := found.Claims(&metadata); err != nil {
		return nil, explainDiscovery(issuer, err)
	}
	for _, endpoint := range []string{found.Endpoint().AuthURL, found.Endpoint().TokenURL, metadata.Keys} {
		if !config.IsProviderURL(endpoint) || strings.HasPrefix(issuer, "https:") && !strings.HasPrefix(endpoint, "https:") {
			return nil, fmt.Errorf("the identity provider's metadata has %q where an https URL is required. The provider must "+
				"name its authorization_endpoint, token_endpoint and jwks_uri with its public https address", clip(endpoint))
		}
	}
	p := &provider{Provider: found, authStyle: oauth2.AuthStyleInHeader, scopes: c.loginScopes(metadata.Scopes)}
	if slices.Contains(metadata.AuthMethods, "client_secret_post") && !slices.Contains(metadata.AuthMethods, "client_secret_basic") {
		p.authStyle = oauth2.AuthStyleInParams
	}
	return p, nil
}

// requestTokens sends a grant, which is an authorization code or a refresh token, to the token endpoint.
func (c *Client) requestTokens(ctx context.Context, grant url.Values) (*oauth2.Token, error) {
	secret, err := c.clientSecret()
	if err != nil {
		return nil, err
	}
	// RFC 8707 repeats the resource in every token request. oauth2.Config cannot add a parameter to a refresh, but
	// clientcredentials.Config sends any grant with any parameters.
	if resource := c.o.Settings.Parameters.Get("resource"); resource != "" {
		grant.Set("resource", resource)
	}
	p := c.currentProvider()
	request := clientcredentials.Config{ClientID: c.o.Settings.ClientID, ClientSecret: secret, TokenURL: p.Endpoint().TokenURL,
		AuthStyle: p.authStyle, EndpointParams: grant}
	if secret == "" {
		request.AuthStyle = oauth2.AuthStyleInParams // A public client sends only its id.
	}
	tokens, err := request.Token(c.withHTTPClient(ctx))
	if err != nil {
		return nil, explainTokenRequest(err)
	}
	return tokens, nil
}

// clientSecret returns the current client secret, or "" for a public client.
func (c *Client) clientSecret() (string, error) {
	if c.o.Settings.SecretFile == "" {
		return c.o.Settings.Secret, nil
	}
	text, err := vfs.ReadFile(c.o.Env.FS, c.o.Settings.SecretFile, secretBytesMax)
	secret := strings.TrimSpace(string(text))
	if err == nil && secret == "" {
		err = errors.New("the file is empty")
	}
	if err != nil {
		return "", fmt.Errorf("the console cannot read its client secret: %w. Check %s", err, config.OIDCSecretFileKey)
	}
	return secret, nil
}

// withHTTPClient returns a context that makes the packages oidc and oauth2 use the broker's network and CAs.
// Redirects are not followed, because the client secret must reach only the endpoint in the provider's metadata.
func (c *Client) withHTTPClient(ctx context.Context) context.Context {
	return oidc.ClientContext(ctx, &http.Client{Transport: transport{c}, Timeout: providerTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }})
}

// transport sends each request on a new connection, and rereads the truststore for it.
type transport struct{ c *Client }

// RoundTrip implements http.RoundTripper. It limits the size of the response.
func (t transport) RoundTrip(q *http.Request) (*http.Response, error) {
	o := t.c.o
	once := &http.Transport{DisableKeepAlives: true, MaxResponseHeaderBytes: 64 << 10, TLSHandshakeTimeout: providerTimeout,
		Proxy: http.ProxyFromEnvironment, DialContext: o.Env.Dialer(providerTimeout).DialContext}
	if truststore := o.Settings.Tokens.Truststore; !truststore.IsZero() {
		authorities, err := certs.ReadTruststore(o.Env.FS, truststore)
		if err != nil {
			return nil, fmt.Errorf("the truststore in sasl.jaas.config of OAUTHBEARER cannot be read: %w", err)
		}
		once.TLSClientConfig = &tls.Config{RootCAs: certs.Pool(authorities), MinVersion: tls.VersionTLS12}
	}
	response, err := once.RoundTrip(q)
	if err != nil {
		return nil, err
	}
	response.Body = http.MaxBytesReader(nil, response.Body, responseBytesMax)
	return response, nil
}
