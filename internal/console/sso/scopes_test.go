package sso

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"
)

func TestScopes_DefaultsAreLimitedToWhatTheProviderOffers(t *testing.T) {
	for _, c := range []struct {
		isDefault bool
		offered   any
		want      string
	}{
		{true, []string{"email", "phone"}, "openid email"},
		{true, nil, "openid email offline_access"},
		{true, "email", "openid email offline_access"},
		{false, []string{"email"}, "openid email offline_access"},
	} {
		f := newFixture(t, httptest.NewServer)
		f.o.Settings.Scopes, f.o.Settings.HasDefaultScopes = []string{"openid", "email", "offline_access"}, c.isDefault
		f.provider.Behave(behavior{Metadata: claims{"scopes_supported": c.offered}})
		begun, err := f.Begin(t.Context(), "https://console.example/back", "/")
		must(t, err)
		to, err := url.Parse(begun.URL)
		must(t, err)
		if got := to.Query().Get("scope"); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestScopes_RenewalsRepeatThoseGranted(t *testing.T) {
	for _, c := range []struct {
		granted              any
		usesIDToken, refuses bool
		want                 []string
	}{
		{granted: "api", want: []string{"api", "api"}},
		{granted: "api", usesIDToken: true, want: []string{"openid api", "openid api"}},
		{want: []string{"openid api email", "openid api email"}},
		{granted: "api", refuses: true, want: []string{"api", "", ""}},
	} {
		f := newFixture(t, httptest.NewServer)
		f.o.Settings.Scopes, f.o.Settings.UsesIDToken = []string{"openid", "api", "email"}, c.usesIDToken
		f.provider.Behave(behavior{TokenResponse: claims{"scope": c.granted}})
		s := f.logIn()
		var got []string
		f.provider.Behave(behavior{RefusesScopes: c.refuses, OnGrant: func(r *http.Request) { got = append(got, r.FormValue("scope")) }})
		for range 2 {
			_, err := f.after(expired, s)
			must(t, err)
		}
		if f.provider.Close(); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
