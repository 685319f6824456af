package sso

import (
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/security/login"
)

const (
	// redemptionsMax limits the authorization codes that are being redeemed at once. Any visitor can present a code.
	redemptionsMax = 32
	// usedStatesMax limits how many finished logins are remembered.
	usedStatesMax = 8192
	// warningInterval is the least time between two log lines with the same message.
	warningInterval = 10 * time.Second
)

// Options holds the dependencies of a Client. All fields are required.
type Options struct {
	Settings *config.ConsoleOIDC
	Env      env.Env
	Log      *slog.Logger
	// CheckToken checks the token that identifies a user, by login.TokenRules.ForConsole. `from` is the browser's address.
	CheckToken func(ctx context.Context, from, token string) (login.Identity, error)
}

// Client logs users in at one provider. It is safe for concurrent use.
type Client struct {
	o           Options
	ctx         context.Context // ctx ends when the console closes.
	key         [32]byte        // key authenticates the tickets of this run of the broker.
	redemptions chan struct{}

	mu        sync.Mutex
	discovery *discovery // discovery is the latest attempt to read the provider's metadata.
	provider  *provider  // provider is the result of the latest successful discovery.
	// usedStates maps the state of each login that is finished or being finished to the time when the login began.
	usedStates map[string]time.Time
	warned     map[string]time.Time // warned maps a log message to the time when it was last logged.
}

// New returns a Client, without contacting the provider. All requests to the provider end when ctx ends.
func New(ctx context.Context, o Options) *Client {
	c := &Client{o: o, ctx: ctx, redemptions: make(chan struct{}, redemptionsMax), usedStates: map[string]time.Time{},
		warned: map[string]time.Time{}}
	o.Env.Rand.Read(c.key[:])
	return c
}

// Login is a login that has begun.
type Login struct {
	URL   string // URL is the provider's page to which the browser must be redirected.
	State string // State comes back as the parameter "state" of the provider's response.
	// Ticket must be stored in a cookie, and passed to Finish. It shows that the same browser began the login.
	Ticket string
}

// Begin starts a login. The provider will send the browser back to `redirectURI`, and Finish will return `next`.
func (c *Client) Begin(ctx context.Context, redirectURI, next string) (Login, error) {
	p, err := c.discover(ctx)
	if err != nil {
		return Login{}, err
	}
	t := c.newTicket(redirectURI, next)
	options := []oauth2.AuthCodeOption{oidc.Nonce(c.derive("nonce", t.Seed)), oauth2.S256ChallengeOption(c.derive("verifier", t.Seed))}
	for name := range c.o.Settings.Parameters {
		options = append(options, oauth2.SetAuthURLParam(name, c.o.Settings.Parameters.Get(name)))
	}
	request := oauth2.Config{ClientID: c.o.Settings.ClientID, Endpoint: p.Endpoint(), RedirectURL: redirectURI, Scopes: p.scopes}
	state := c.derive("state", t.Seed)
	return Login{URL: request.AuthCodeURL(state, options...), State: state, Ticket: c.seal(t)}, nil
}

// Finish completes a login. `response` is the query with which the provider sent the browser back, and `from` is
// the browser's address. Finish returns the `next` of Begin whenever the ticket is authentic, even with an error.
func (c *Client) Finish(ctx context.Context, sealed string, response url.Values, from string) (s *Session, next string, err error) {
	t, err := c.open(sealed)
	if err != nil {
		return nil, "", err
	}
	// The state is checked first, so that a link from a stranger cannot put its own error text on the login page.
	state := c.derive("state", t.Seed)
	switch {
	case !isEqual(response.Get("state"), state):
		return nil, t.Next, errWrongState
	case c.o.Env.Clock.Since(t.Began) >= LoginTimeout:
		return nil, t.Next, errNoTicket
	case !c.useState(state, t.Began):
		return nil, t.Next, errReplayed
	}
	if s, err = c.redeem(ctx, t, response, from); err != nil {
		c.forgetState(state) // Any visitor can make a login fail, so failed logins must take no memory.
		c.warn("a single sign-on to the console has failed", "client", from, "error", err)
	}
	return s, t.Next, err
}

// redeem exchanges the authorization code in the provider's response for tokens, and checks the tokens.
func (c *Client) redeem(ctx context.Context, t ticket, response url.Values, from string) (*Session, error) {
	switch issuer := c.o.Settings.Tokens.Issuer; {
	case response.Has("iss") && response.Get("iss") != issuer: // RFC 9207
		return nil, fmt.Errorf("the response comes from the issuer %q, and not from %q. Check sasl.oauthbearer.expected.issuer",
			clip(response.Get("iss")), issuer)
	case response.Has("error"):
		return nil, &refusedError{code: response.Get("error"), description: response.Get("error_description")}
	case response.Get("code") == "":
		return nil, errors.New("the identity provider sent no authorization code. Enable the authorization code flow for the client")
	}
	select {
	case c.redemptions <- struct{}{}:
		defer func() { <-c.redemptions }()
	default:
		return nil, errors.New("too many logins are waiting for the identity provider. Try again in some seconds")
	}
	tokens, err := c.requestTokens(ctx, url.Values{"grant_type": {"authorization_code"}, "code": {response.Get("code")},
		"redirect_uri": {t.RedirectURI}, "code_verifier": {c.derive("verifier", t.Seed)}})
	if err != nil {
		return nil, err
	}
	if err := c.checkIDToken(ctx, tokens, c.derive("nonce", t.Seed)); err != nil {
		return nil, err
	}
	who, err := c.identify(ctx, from, tokens)
	if err != nil {
		return nil, err
	}
	if tokens.RefreshToken == "" {
		c.warn("the identity provider issues no refresh token, so a console session ends when its token expires; "+refreshAdvice,
			"principal", who.Principal, "expires", who.Expires)
	}
	return c.newSession(who, tokens, from), nil
}

// checkIDToken verifies that the provider has issued the ID token for the console, and for the login with this
// nonce.
func (c *Client) checkIDToken(ctx context.Context, tokens *oauth2.Token, nonce string) error {
	raw := idTokenOf(tokens)
	if raw == "" {
		return errors.New("the identity provider sent no ID token. Register the console as an OpenID Connect client, " +
			"and allow it the scope openid")
	}
	id, err := c.currentProvider().Verifier(&oidc.Config{ClientID: c.o.Settings.ClientID, Now: c.o.Env.Clock.Now}).Verify(ctx, raw)
	if err != nil {
		return explainIDToken(err)
	}
	if !isEqual(id.Nonce, nonce) {
		return errors.New("the ID token belongs to another login, because its nonce is wrong. Log in again")
	}
	var claims struct {
		AuthorizedParty string `json:"azp"`
	}
	if err := id.Claims(&claims); err != nil || claims.AuthorizedParty != "" && claims.AuthorizedParty != c.o.Settings.ClientID {
		return fmt.Errorf("the ID token was issued to the client %q (azp). Check %s", clip(claims.AuthorizedParty), config.OIDCClientIDKey)
	}
	return nil
}

func idTokenOf(tokens *oauth2.Token) string {
	raw, _ := tokens.Extra("id_token").(string)
	return raw
}

// identify returns the identity that the broker finds in the access token, or in the ID token if the settings say so.
func (c *Client) identify(ctx context.Context, from string, tokens *oauth2.Token) (login.Identity, error) {
	token, explain := tokens.AccessToken, explainAccessToken
	if c.o.Settings.UsesIDToken {
		if token, explain = idTokenOf(tokens), explainRefusedIDToken; token == "" {
			return login.Identity{}, errNoNewIDToken
		}
	}
	who, err := c.o.CheckToken(ctx, from, token)
	if err != nil {
		return login.Identity{}, explain(c.o.Settings, token, err)
	}
	return who, nil
}

// useState records that a login is being finished, and reports whether this is the first time.
func (c *Client) useState(state string, began time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, used := c.usedStates[state]; used {
		return false
	}
	maps.DeleteFunc(c.usedStates, func(_ string, began time.Time) bool { return c.o.Env.Clock.Since(began) >= LoginTimeout })
	// Beyond the limit, only the provider refuses the second use of a code, as RFC 6749 requires of it.
	if len(c.usedStates) < usedStatesMax {
		c.usedStates[state] = began
	}
	return true
}

func (c *Client) forgetState(state string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.usedStates, state)
}

// warn logs a warning, unless the same message was logged within warningInterval. `message` must be a constant.
func (c *Client) warn(message string, args ...any) {
	c.mu.Lock()
	last, found := c.warned[message]
	isDue := !found || c.o.Env.Clock.Since(last) >= warningInterval
	if isDue {
		c.warned[message] = c.o.Env.Clock.Now()
	}
	c.mu.Unlock()
	if isDue {
		c.o.Log.Warn(message, args...)
	}
}

func isEqual(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }
