package config_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/config"
)

// withOIDC returns the settings of a broker with single sign-on. Each line of `more` replaces the line of its key.
func withOIDC(more ...string) config.Sources {
	return config.Sources{Flags: set(more...), File: set("listeners=A://broker:9092,B://broker:9093", "inter.broker.listener.name=A", pair,
		"listener.security.protocol.map=A:SASL_SSL,B:SASL_SSL", "sasl.enabled.mechanisms=OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url=file:///keys", "sasl.oauthbearer.expected.audience=kafka",
		"sasl.oauthbearer.expected.issuer=https://id.example", "admin.console.oidc.client.id=console")}
}

func TestConsoleOIDC_Settings(t *testing.T) {
	b, _ := load(t, withOIDC("admin.console.oidc.listener=b", "listener.name.b.sasl.oauthbearer.expected.issuer=https://b.example/",
		"admin.console.oidc.scopes=groups openid,api://kafka/use", "admin.console.oidc.parameters=audience=https://kafka?a=b,prompt=login",
		"admin.console.oidc.client.secret=hunter2\n"))
	o := b.ConsoleOIDC
	if o.Listener != "B" || o.Tokens.Issuer != "https://b.example/" || o.Secret != "hunter2" ||
		!slices.Equal(o.Scopes, []string{"openid", "groups", "api://kafka/use"}) || o.Parameters.Get("audience") != "https://kafka?a=b" {
		t.Errorf("got %s %s %q %v %v", o.Listener, o.Tokens.Issuer, o.Secret, o.Scopes, o.Parameters)
	}
	if printed := fmt.Sprintf("%v %+v %#v", o, *o, o); strings.Contains(printed, "hunter2") {
		t.Errorf("the secret is printed: %s", printed)
	}
	if b, _ := load(t, withOIDC("listener.name.a.sasl.enabled.mechanisms=PLAIN")); b.ConsoleOIDC.Listener != "B" {
		t.Errorf("the default listener is %s", b.ConsoleOIDC.Listener)
	}
	for _, off := range []string{"admin.console.oidc.client.id=", "admin.console=off", "admin.listen="} {
		if b, _ := load(t, withOIDC(off)); b.ConsoleOIDC != nil {
			t.Errorf("%s leaves single sign-on enabled", off)
		}
	}
}

const (
	useIDToken   = "admin.console.oidc.use.id.token=true"
	anyVerified  = "admin.console.oidc.required.claims=email_verified=true"
	googleIssuer = "sasl.oauthbearer.expected.issuer=https://accounts.google.com"
)

func TestConsoleOIDC_IDToken(t *testing.T) {
	b, _ := load(t, withOIDC(googleIssuer, useIDToken, "admin.console.oidc.required.claims=hd=example.com, hd=example.org"))
	if o := b.ConsoleOIDC; !o.UsesIDToken || !o.HasDefaultScopes || fmt.Sprint(o.RequiredClaims) != "map[hd:[example.com example.org]]" {
		t.Errorf("got %t %t %v", o.UsesIDToken, o.HasDefaultScopes, o.RequiredClaims)
	}
	// With access tokens, Google needs no required claim.
	b, _ = load(t, withOIDC(googleIssuer, "admin.console.oidc.scopes=openid,profile,email,offline_access"))
	if o := b.ConsoleOIDC; o.UsesIDToken || o.HasDefaultScopes {
		t.Errorf("got %t %t", o.UsesIDToken, o.HasDefaultScopes)
	}
}

func TestConsoleOIDC_Refusals(t *testing.T) {
	const oidc = "admin.console.oidc."
	for lines, want := range map[string]string{
		"sasl.enabled.mechanisms=PLAIN":                                       "no listener accepts tokens",
		oidc + "listener=c":                                                   "no listener of that name",
		oidc + "client.id= " + oidc + "client.secret=s":                       "no client id",
		oidc + "client.secret=s " + oidc + "client.secret.file=/s":            "remove one of them",
		oidc + "required.claims=hd=example.com":                               "would not be checked",
		useIDToken + " " + oidc + "required.claims=hd=":                       "NAME=VALUE",
		useIDToken + " " + googleIssuer:                                       "every Google account",
		useIDToken + " " + googleIssuer + " " + anyVerified:                   "every Google account",
		oidc + "parameters=audience":                                          "NAME=VALUE",
		oidc + "parameters=a=1,a=2":                                           "each name once",
		oidc + "parameters=state=1":                                           "controls this parameter",
		"sasl.oauthbearer.expected.issuer=http://id.example":                  "must be the provider's URL",
		"sasl.oauthbearer.expected.issuer=me":                                 "must be the provider's URL",
		"listener.name.a.ssl.client.auth=required ssl.truststore.location=/t": "requires a client certificate",
	} {
		if _, _, err := config.Load(withOIDC(strings.Fields(lines)...)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", lines, err, want)
		}
	}
}
