package sso

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"sync"
	"time"

	"golang.org/x/oauth2"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/login"
)

const (
	// A token is renewed after three quarters of its lifetime, within these bounds. The upper bound limits how long a
	// user keeps a group or a session that the provider has withdrawn, even if tokens are valid for a day.
	renewAfterMin = time.Second
	renewAfterMax = 5 * time.Minute
	// retryPause is the time between a failed renewal and the next attempt.
	retryPause = 10 * time.Second
	// renewalWait is how long after the start of a renewal requests wait for it, if the old token is still valid.
	renewalWait = time.Second
	// renewalTimeout limits a renewal, which may have to fetch new signing keys too.
	renewalTimeout = 2 * providerTimeout
)

// Session holds the identity and the refresh token of a user who has logged in. It is safe for concurrent use.
type Session struct {
	c    *Client
	from string // from is the browser's address at the login, for the audit log.
	// subject, nonce and displayName come from the ID token of the login.
	subject, nonce, displayName string
	// scopes is the parameter "scope" of a renewal. Only the renewal in progress uses the field.
	scopes string

	mu           sync.Mutex
	who          login.Identity
	refreshToken string // refreshToken is empty if the provider has issued none.
	renewAt      time.Time
	renewal      *renewal // renewal is nil unless a renewal is in progress.
	ended        error    // ended says why the session has ended. It is nil while the session lasts.
}

// renewal is a renewal in progress. `done` is closed when the Session has the result.
type renewal struct {
	began time.Time
	done  chan struct{}
}

// newSession returns the session for a login whose tokens have been verified.
func (c *Client) newSession(who login.Identity, tokens *oauth2.Token, from string) *Session {
	claims := unverifiedClaims(idTokenOf(tokens))
	s := &Session{c: c, from: from, refreshToken: tokens.RefreshToken, scopes: c.grantedScopes(tokens),
		displayName: login.DisplayNameOf(claims, who.Principal)}
	s.subject, _ = claims["sub"].(string)
	s.nonce, _ = claims["nonce"].(string)
	s.acceptLocked(who)
	return s
}

// acceptLocked stores the identity from a new token. Many providers put a name only into the ID token of the login.
func (s *Session) acceptLocked(who login.Identity) {
	who.DisplayName = cmp.Or(who.DisplayName, s.displayName)
	s.who, s.renewAt = who, s.c.renewalTime(who)
}

// renewalTime returns when to renew a token that has just been received.
func (c *Client) renewalTime(who login.Identity) time.Time {
	now := c.o.Env.Clock.Now()
	lifetime := who.Expires.Sub(now) - c.o.Settings.Tokens.Skew // Expires includes the tolerated clock skew.
	return now.Add(min(max(lifetime/4*3, renewAfterMin), renewAfterMax))
}

// Principal returns the session's user, who never changes.
func (s *Session) Principal() kafka.Principal {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.who.Principal
}

// Identity returns the user's principal and current groups, and first renews the token if that is due. The
// error says why the session has ended, or is the error of ctx.
func (s *Session) Identity(ctx context.Context) (login.Identity, error) {
	now := s.c.o.Env.Clock
	if r := s.renewIfDue(); r != nil {
		clock.Wait(ctx, now, renewalWait-now.Since(r.began), r.done)
	}
	for {
		who, pending, err := s.current()
		if pending == nil {
			return who, err
		}
		select {
		case <-pending.done:
		case <-ctx.Done():
			return login.Identity{}, ctx.Err()
		}
	}
}

// current returns the identity or the reason why the session has ended. If the token has expired, it returns the
// renewal that decides between the two.
func (s *Session) current() (_ login.Identity, pending *renewal, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.ended != nil:
		return login.Identity{}, nil, s.ended
	case !s.isExpiredLocked():
		return s.who, nil, nil
	case s.refreshToken == "":
		s.ended = errNoRefreshToken
		return login.Identity{}, nil, s.ended
	}
	return login.Identity{}, s.renewLocked(), nil
}

func (s *Session) isExpiredLocked() bool { return s.c.o.Env.Clock.Now().After(s.who.Expires) }

// renewIfDue returns the renewal in progress, or nil if no renewal is due.
func (s *Session) renewIfDue() *renewal {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended != nil || s.refreshToken == "" || s.c.o.Env.Clock.Now().Before(s.renewAt) {
		return nil
	}
	return s.renewLocked()
}

// renewLocked returns the renewal in progress, and starts a renewal if there is none.
func (s *Session) renewLocked() *renewal {
	if s.renewal == nil {
		s.renewal = &renewal{began: s.c.o.Env.Clock.Now(), done: make(chan struct{})}
		go s.renew(s.renewal, s.refreshToken)
	}
	return s.renewal
}

// renew gets new tokens from the provider, and stores the result.
func (s *Session) renew(r *renewal, refreshToken string) {
	defer close(r.done)
	ctx, cancel := context.WithTimeout(s.c.ctx, renewalTimeout)
	defer cancel()
	var who login.Identity
	tokens, err := s.refresh(ctx, refreshToken)
	_, isFinal := errors.AsType[*refusedError](err)
	if err == nil {
		// Keep the new refresh token even if the access token is refused, because the old one may be used up. If the
		// response has no refresh token, package oauth2 fills in the old one.
		refreshToken = tokens.RefreshToken
		who, err = s.identify(ctx, tokens)
		// The listener may learn a new key with its next fetch. Without a new ID token, the old one counts until it expires.
		isFinal = !errors.Is(err, login.ErrUnknownKey) && !errors.Is(err, errNoNewIDToken)
	}
	if err := s.store(who, refreshToken, err, isFinal); err != nil && s.c.ctx.Err() == nil {
		s.c.warn("the token of a console session was not renewed", "principal", s.Principal(), "error", err)
	}
}

// refresh redeems the refresh token. It names the granted scopes, which Entra ID requires. If the provider refuses them,
// the session goes on without naming any, which RFC 6749 defines as all granted scopes.
func (s *Session) refresh(ctx context.Context, refreshToken string) (*oauth2.Token, error) {
	grant := url.Values{"grant_type": {"refresh_token"}, "refresh_token": {refreshToken}}
	if s.scopes != "" {
		grant.Set("scope", s.scopes)
		tokens, err := s.c.requestTokens(ctx, grant)
		if refused, ok := errors.AsType[*refusedError](err); !ok || refused.code != "invalid_scope" && refused.code != "invalid_request" {
			return tokens, err
		}
		s.scopes = ""
		grant.Del("scope")
	}
	return s.c.requestTokens(ctx, grant)
}

// identify returns the identity in renewed tokens. An ID token that identifies the user must have the subject of the
// login, and either its nonce or none.
func (s *Session) identify(ctx context.Context, tokens *oauth2.Token) (login.Identity, error) {
	who, err := s.c.identify(ctx, s.from, tokens)
	if err != nil || !s.c.o.Settings.UsesIDToken {
		return who, err
	}
	claims := unverifiedClaims(idTokenOf(tokens)) // Client.identify has verified this token.
	if nonce, _ := claims["nonce"].(string); claims["sub"] != s.subject || nonce != "" && !isEqual(nonce, s.nonce) {
		return login.Identity{}, errors.New("the new ID token belongs to another login, because its sub or nonce has changed. Log in again")
	}
	return who, nil
}

// store records the result of a renewal, and returns the reason if the renewal has failed. `isFinal` says that
// another attempt would fail with the same error.
func (s *Session) store(who login.Identity, refreshToken string, err error, isFinal bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.renewal, s.refreshToken = nil, refreshToken
	switch {
	case err != nil:
	case who.Principal != s.who.Principal:
		err, isFinal = fmt.Errorf("the new token is for another user, %s. Log in again", who.Principal), true
	case !who.Expires.After(s.c.o.Env.Clock.Now()): // Without this case, Identity could renew such tokens forever.
		err = errors.New("the new token has already expired. " + clockAdvice)
	default:
		s.acceptLocked(who)
		return nil
	}
	s.renewAt = s.c.o.Env.Clock.Now().Add(retryPause)
	if isFinal || s.isExpiredLocked() {
		s.ended, s.refreshToken = fmt.Errorf("your session has ended, because its token could not be renewed: %w", err), ""
	}
	return err
}
