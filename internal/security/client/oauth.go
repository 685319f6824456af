package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
)

// tokenTimeout is the timeout of a request to the OAuth token endpoint.
const tokenTimeout = 10 * time.Second

// tokenFileMax is the maximum size in bytes of a file that holds a token.
const tokenFileMax = 512 << 10

// oauthSettings says where the client gets its OAUTHBEARER tokens.
type oauthSettings struct {
	token            string // a fixed token; if empty, the endpoint supplies tokens
	endpoint         string // the token endpoint's URL, or file:///PATH for a token file
	clientID, secret string
	scope            string
	extensions       map[string]string
	truststore       certSource // the CAs for verifying the token endpoint
}

func checkEndpoint(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "file" && (u.Host == "" || u.Scheme != "https" && u.Scheme != "http") || u.Scheme == "file" &&
		u.Path == "" {
		return errors.New("expected https://HOST/PATH or file:///PATH")
	}
	return nil
}

func (t oauthSettings) check() error {
	switch {
	case t.token != "" || strings.HasPrefix(t.endpoint, "file:"):
		return nil
	case t.endpoint == "":
		return errors.New("OAUTHBEARER needs a token: set sasl.oauthbearer.token.endpoint.url to where tokens are fetched, or " +
			"sasl.oauthbearer.token")
	case t.clientID == "" || t.secret == "":
		return errors.New("fetching a token needs sasl.oauthbearer.client.id and sasl.oauthbearer.client.secret, or clientId and " +
			"clientSecret " +
			"in sasl.jaas.config")
	}
	return nil
}

func (t oauthSettings) mechanism(fs vfs.FS) (sasl.Mechanism, error) {
	next := func(context.Context) (string, error) { return t.token, nil }
	if file, ok := strings.CutPrefix(t.endpoint, "file:"); ok && t.token == "" {
		if strings.HasPrefix(file, "//") {
			u, err := url.Parse(t.endpoint)
			if err != nil {
				return nil, err
			}
			file = u.Path
		}
		// Reread the file for every authentication, because another process may renew the token.
		next = func(context.Context) (string, error) {
			data, err := vfs.ReadFile(fs, file, tokenFileMax)
			return strings.TrimSpace(string(data)), err
		}
	} else if t.token == "" {
		fetch, err := t.newFetcher(fs)
		if err != nil {
			return nil, err
		}
		next = fetch
	}
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := next(ctx)
		return oauth.Auth{Token: token, Extensions: t.extensions}, err
	}), nil
}

// TokenError is returned if no token can be obtained from the OAuth token endpoint.
type TokenError struct {
	Endpoint string
	Err      error
}

// Error implements error.
func (e *TokenError) Error() string { return fmt.Sprintf("no token from %s: %v", e.Endpoint, e.Err) }

// Unwrap returns the underlying error.
func (e *TokenError) Unwrap() error { return e.Err }

// newFetcher returns a function that requests a token from the endpoint with the client credentials grant, and
// caches the token while it is valid.
func (t oauthSettings) newFetcher(fs vfs.FS) (func(context.Context) (string, error), error) {
	roots, err := t.truststore.pool(fs)
	if err != nil {
		return nil, err
	}
	web := &http.Client{
		Timeout: tokenTimeout,
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: env.NewReal().Dialer(tokenTimeout).DialContext,
			TLSClientConfig:   &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
			DisableKeepAlives: true},
		// Do not follow redirects, because the client secret must be sent only to the configured URL.
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return errors.New("it redirects to another address; set sasl.oauthbearer.token.endpoint.url to that one")
		},
	}
	c := clientcredentials.Config{ClientID: t.clientID, ClientSecret: t.secret, TokenURL: t.endpoint, Scopes: strings.Fields(t.scope)}
	// `last` caches the token. Connections that authenticate concurrently may each fetch a token.
	var last atomic.Pointer[oauth2.Token]
	return func(ctx context.Context) (string, error) {
		token := last.Load()
		if !token.Valid() {
			var err error // Use a local err, because authentications run concurrently.
			if token, err = c.Token(context.WithValue(ctx, oauth2.HTTPClient, web)); err != nil {
				return "", &TokenError{Endpoint: t.endpoint, Err: tokenCause(err)}
			}
			last.Store(token)
		}
		return token.AccessToken, nil
	}, nil
}

// tokenCause shortens an error response from the token endpoint to the HTTP status and at most 200 bytes of the
// endpoint's text. Other errors are returned unchanged.
func tokenCause(err error) error {
	var refused *oauth2.RetrieveError
	if !errors.As(err, &refused) {
		return err
	}
	const most = 200
	text := refused.ErrorCode
	if refused.ErrorDescription != "" {
		text += ": " + refused.ErrorDescription
	}
	if len(text) > most {
		text = text[:most]
	}
	if text == "" {
		return fmt.Errorf("it answers %s", refused.Response.Status)
	}
	return fmt.Errorf("it answers %s, %q", refused.Response.Status, text)
}
