package sso

import (
	"maps"
	"net/http/httptest"
	"testing"

	"holdfast/internal/console/sso/ssotest"
)

// newIDTokenFixture returns a Client that takes verified addresses of one domain from ID tokens.
func newIDTokenFixture(t *testing.T) *fixture {
	f := newFixture(t, httptest.NewServer)
	o := f.o.Settings
	o.UsesIDToken, o.RequiredClaims = true, map[string][]string{"hd": {"example.org", "example.com"}}
	o.Tokens.UserClaim, o.Tokens.GroupsClaim = "email", "groups"
	f.issueIDToken(nil)
	return f
}

// issueIDToken makes the provider issue opaque access tokens, and ID tokens that are acceptable but for the changes.
func (f *fixture) issueIDToken(changes claims) {
	id := claims{"email": "alice@example.com", "email_verified": true, "hd": "example.com", "groups": []string{"pay"}}
	maps.Copy(id, changes)
	f.provider.Behave(behavior{IDToken: id, TokenResponse: claims{"access_token": "opaque"}})
}

func TestIDToken_GivesTheUserAndCurrentGroups(t *testing.T) {
	f := newIDTokenFixture(t)
	s := f.logIn()
	f.issueIDToken(claims{"groups": []string{"billing"}, "email_verified": "true"})
	if who, err := f.after(expired, s); err != nil || who.Principal != "User:alice@example.com" || who.Groups != "Group:billing\n" {
		t.Errorf("got %+v, %v", who, err)
	}
}

func TestIDToken_IsCheckedAtTheLoginAndAtEachRenewal(t *testing.T) {
	for name, c := range map[string]struct {
		changes claims
		want    string
	}{
		"wrong domain":       {claims{"hd": "example.com.example.net"}, "required claim"},
		"no domain":          {claims{"hd": nil}, "required claim"},
		"unverified address": {claims{"email_verified": false}, "not verified"},
		"no verification":    {claims{"email_verified": nil}, "not verified"},
		"another client":     {claims{"aud": "wiki"}, "audience"},
		"brokers' audience":  {claims{"aud": ssotest.Audience}, "audience"},
		"no audience":        {claims{"aud": nil, "client_id": ssotest.ClientID}, "aud"},
		"another party":      {claims{"aud": []string{"wiki", ssotest.ClientID}, "azp": "wiki"}, "azp"},
		"another issuer":     {claims{"iss": "https://other.example"}, "issue"},
		"another nonce":      {claims{"nonce": "another"}, "nonce"},
		"no user":            {claims{"email": nil}, "sub.claim.name"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newIDTokenFixture(t)
			s := f.logIn()
			f.issueIDToken(c.changes)
			_, err := f.finish(f.begin())
			wantError(t, err, c.want)
			_, err = f.after(due, s)
			wantError(t, err, c.want)
		})
	}
}

func TestIDToken_RenewalNeedsASignedTokenOfTheSameAccount(t *testing.T) {
	f := newIDTokenFixture(t)
	reassigned, forged, omitted := f.logIn(), f.logIn(), f.logIn()
	f.issueIDToken(claims{"sub": "the next owner of the address"})
	_, err := f.after(due, reassigned)
	wantError(t, err, "another login")
	f.provider.Behave(behavior{ForgesIDToken: true})
	_, err = f.after(0, forged)
	wantError(t, err, "signature")
	f.provider.Behave(behavior{TokenResponse: claims{"id_token": nil}})
	_, err = f.after(0, omitted)
	must(t, err)
	_, err = f.after(expired, omitted)
	wantError(t, err, "no new ID token")
}

func TestIDToken_AnUnverifiedAddressIsRefusedAsAUserName(t *testing.T) {
	f := newIDTokenFixture(t)
	f.o.Settings.Tokens.UserClaim = "preferred_username"
	f.issueIDToken(claims{"email_verified": false, "preferred_username": "alice"})
	f.logIn()
	f.issueIDToken(claims{"email_verified": false, "preferred_username": "alice@example.com"})
	_, err := f.finish(f.begin())
	wantError(t, err, "not verified")

	f.o.Settings.UsesIDToken, f.o.Settings.Tokens.UserClaim = false, "email"
	f.provider.Behave(behavior{AccessToken: claims{"email": "alice@example.com", "email_verified": false}})
	f.logIn()
}

func TestIDToken_ARequiredAddressMustBeVerified(t *testing.T) {
	f := newIDTokenFixture(t)
	f.o.Settings.Tokens.UserClaim, f.o.Settings.RequiredClaims = "sub", map[string][]string{"email": {"alice@example.com"}}
	f.logIn()
	f.issueIDToken(claims{"email_verified": false})
	_, err := f.finish(f.begin())
	wantError(t, err, "not verified")
}

func TestIDToken_SuppliesANameThatTheAccessTokenLacks(t *testing.T) {
	f := newFixture(t, httptest.NewServer)
	f.provider.Behave(behavior{IDToken: claims{"name": "Alice Lee"}})
	s := f.logIn()
	f.provider.Behave(behavior{})
	if who, err := f.after(due, s); err != nil || who.Principal != "User:alice" || who.DisplayName != "Alice Lee" {
		t.Errorf("got %+v, %v", who, err)
	}
}
