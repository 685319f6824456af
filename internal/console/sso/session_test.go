package sso

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/console/sso/ssotest"
	"holdfast/internal/security/login"
)

// A token is due for renewal but still valid after `due`, and is invalid after `expired`.
const (
	due     = ssotest.TokenLifetime - time.Second
	expired = ssotest.TokenLifetime + time.Minute
)

// after advances the clock, lets a renewal that is due finish, and returns the session's identity.
func (f *fixture) after(d time.Duration, s *Session) (login.Identity, error) {
	f.clock.advance(d)
	if r := s.renewIfDue(); r != nil {
		<-r.done
	}
	return s.Identity(f.t.Context())
}

func TestRenewal_ConcurrentRequestsUseARotatingTokenOnce(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	s := f.logIn()
	var grants atomic.Int64
	f.provider.Behave(behavior{OnGrant: func(*http.Request) { grants.Add(1) }})
	for round := range int64(3) {
		f.clock.advance(expired)
		var requests sync.WaitGroup
		for range 20 {
			requests.Go(func() {
				if who, err := s.Identity(t.Context()); err != nil || !who.Expires.After(f.clock.Now()) {
					t.Errorf("the identity is %+v: %v", who, err)
				}
			})
		}
		if requests.Wait(); grants.Load() != round+1 {
			t.Fatalf("%d expiries have caused %d renewals", round+1, grants.Load())
		}
	}
}

func TestRenewal_OutlivesTheRequestThatBeganIt(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	s := f.logIn()
	ctx, cancel := context.WithCancel(t.Context())
	answer := make(chan struct{})
	f.provider.Behave(behavior{OnGrant: func(*http.Request) { cancel(); <-answer }})
	f.clock.advance(expired)
	if _, err := s.Identity(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("the cancelled request gets: %v", err)
	}
	close(answer)
	_, err := s.Identity(t.Context())
	must(t, err)
}

func TestRenewal_AHangingProviderDoesNotBlockAValidToken(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	s := f.logIn()
	answer := make(chan struct{})
	defer close(answer)
	f.provider.Behave(behavior{OnGrant: func(*http.Request) { <-answer }})
	f.clock.advance(due)
	r := s.renewIfDue()
	f.clock.advance(renewalWait)
	_, err := s.Identity(t.Context())
	must(t, err)
	if s.renewIfDue() != r {
		t.Error("the request has waited for the end of the renewal")
	}
}

func TestRenewal_ARefusalEndsTheSessionAtOnce(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	for want, b := range map[string]behavior{
		"invalid_grant: Session not active": {Status: 400,
			TokenResponse: claims{"error": "invalid_grant", "error_description": "Session not active"}},
		"another user, User:bob": {AccessToken: claims{"sub": "bob"}},
		`audience is "account"`:  {AccessToken: claims{"aud": "account"}},
	} {
		s := f.logIn()
		f.provider.Behave(b)
		_, err := f.after(due, s)
		wantError(t, err, want)
		f.provider.Behave(behavior{})
		_, err = f.after(retryPause, s)
		wantError(t, err, want)
	}
}

func TestRenewal_AFailingProviderHasUntilTheTokenExpires(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	s := f.logIn()
	var grants atomic.Int64
	failing := behavior{Status: 429, TokenResponse: claims{"error": "too_many_requests"}, OnGrant: func(*http.Request) { grants.Add(1) }}
	f.provider.Behave(failing)
	for _, d := range []time.Duration{due, retryPause - 1} {
		if _, err := f.after(d, s); err != nil || grants.Load() != 1 {
			t.Fatalf("after %d attempts: %v", grants.Load(), err)
		}
	}
	f.provider.Behave(behavior{})
	_, err := f.after(expired, s)
	must(t, err)
	f.provider.Behave(failing)
	_, err = f.after(expired, s)
	wantError(t, err, "status 429")
}

// The provider has rotated the refresh token, although the listener could not check the access token yet.
func TestRenewal_SurvivesAKeyThatTheListenerLearnsLater(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	s := f.logIn()
	f.lacksKey.Store(true)
	old, err := f.after(due, s)
	must(t, err)
	f.lacksKey.Store(false)
	if who, err := f.after(retryPause, s); err != nil || !who.Expires.After(old.Expires) {
		t.Errorf("the token expires at %s: %v", who.Expires, err)
	}
}

func TestRenewal_WithoutARefreshToken(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	f.provider.Behave(behavior{TokenResponse: claims{"refresh_token": nil}})
	s := f.logIn()
	_, err := f.after(due, s)
	must(t, err)
	_, err = f.after(expired-due, s)
	wantError(t, err, "offline_access")
}

func TestRenewal_LongTokensWithAResourceAndWithoutRotation(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	f.o.Settings.Parameters = url.Values{"resource": {"urn:kafka"}}
	var grants atomic.Int64
	b := behavior{AccessToken: claims{"exp": f.clock.Now().Add(24 * time.Hour).Unix()}, OnGrant: func(r *http.Request) {
		if r.FormValue("resource") == "urn:kafka" {
			grants.Add(1)
		}
	}}
	f.provider.Behave(b)
	s := f.logIn()
	b.TokenResponse = claims{"refresh_token": nil}
	f.provider.Behave(b)
	for range 2 {
		_, err := f.after(renewAfterMax, s)
		must(t, err)
	}
	if grants.Load() != 3 {
		t.Errorf("a login and two renewals have named the resource %d times", grants.Load())
	}
}
