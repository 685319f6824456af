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

	"holdfast/internal/platform/vfs"
)

// tokenMax is how long a token endpoint may take.
const tokenMax = 10 * time.Second

// tokenFileMax bounds a file with a token.
const tokenFileMax = 512 << 10

// tokens say where the tokens of OAUTHBEARER come from.
type tokens struct {
	token            string // as it is; empty: from the endpoint
	endpoint         string // file:///PATH is a file with a token
	clientID, secret string
	scope            string
	extensions       map[string]string
	authorities      source // of the endpoint
}

func checkEndpoint(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "file" && (u.Host == "" || u.Scheme != "https" && u.Scheme != "http") || u.Scheme == "file" &&
		u.Path == "" {
		return errors.New("expected https://HOST/PATH or file:///PATH")
	}
	return nil
}

func (t tokens) check() error {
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

func (t tokens) mechanism(fs vfs.FS) (sasl.Mechanism, error) {
	next := func(context.Context) (string, error) { return t.token, nil }
	if file, ok := strings.CutPrefix(t.endpoint, "file:"); ok && t.token == "" {
		if strings.HasPrefix(file, "//") {
			u, err := url.Parse(t.endpoint)
			if err != nil {
				return nil, err
			}
			file = u.Path
		}
		next = func(context.Context) (string, error) { // again for each login: somebody may renew it
			data, err := vfs.ReadFile(fs, file, tokenFileMax)
			return strings.TrimSpace(string(data)), err
		}
	} else if t.token == "" {
		fetch, err := t.fetching(fs)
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

// TokenError is why a token endpoint gave no token.
type TokenError struct {
	Endpoint string
	Err      error
}

// Error implements error.
func (e *TokenError) Error() string { return fmt.Sprintf("no token from %s: %v", e.Endpoint, e.Err) }

// Unwrap is the cause.
func (e *TokenError) Unwrap() error { return e.Err }

// fetching returns a function that asks the endpoint, and keeps a token while it is valid.
func (t tokens) fetching(fs vfs.FS) (func(context.Context) (string, error), error) {
	roots, err := t.authorities.pool(fs)
	if err != nil {
		return nil, err
	}
	web := &http.Client{
		Timeout: tokenMax,
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment,
			TLSClientConfig:   &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
			DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { // the secret is for this address alone
			return errors.New("it redirects to another address; set sasl.oauthbearer.token.endpoint.url to that one")
		},
	}
	c := clientcredentials.Config{ClientID: t.clientID, ClientSecret: t.secret, TokenURL: t.endpoint, Scopes: strings.Fields(t.scope)}
	var last atomic.Pointer[oauth2.Token] // connections that log in at once may each fetch one
	return func(ctx context.Context) (string, error) {
		token := last.Load()
		if !token.Valid() {
			var err error // of this call alone: logins run at the same time
			if token, err = c.Token(context.WithValue(ctx, oauth2.HTTPClient, web)); err != nil {
				return "", &TokenError{Endpoint: t.endpoint, Err: tokenCause(err)}
			}
			last.Store(token)
		}
		return token.AccessToken, nil
	}, nil
}

// tokenCause is short and has no text in it that the endpoint may have made long.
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
