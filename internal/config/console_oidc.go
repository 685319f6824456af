package config

import (
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// These are the names of the settings for single sign-on in the console.
const (
	OIDCClientIDKey   = "admin.console.oidc.client.id"
	OIDCSecretKey     = "admin.console.oidc.client.secret"
	OIDCSecretFileKey = "admin.console.oidc.client.secret.file"
	OIDCScopesKey     = "admin.console.oidc.scopes"
	OIDCParametersKey = "admin.console.oidc.parameters"
	OIDCListenerKey   = "admin.console.oidc.listener"
	OIDCIDTokenKey    = "admin.console.oidc.use.id.token"
	OIDCClaimsKey     = "admin.console.oidc.required.claims"
)

var consoleOIDCTable = []Key{
	{Name: OIDCClientIDKey, Type: String, Importance: Medium, Travel: local,
		Doc: "The console's client id at the OIDC provider. Setting it enables single sign-on. The provider is the " +
			"sasl.oauthbearer.expected.issuer of a listener with OAUTHBEARER."},
	{Name: OIDCSecretKey, Type: Password, NoDefault: true, Sensitive: true, Importance: Medium, Travel: local,
		Doc: "The console's client secret at the OIDC provider. Without one, the console is a public client."},
	{Name: OIDCSecretFileKey, Type: String, Importance: Medium, Travel: local,
		Doc: "A file that holds the console's client secret. It is read for each request to the provider, so a new secret needs no " +
			"restart."},
	{Name: OIDCScopesKey, Type: List, Default: "openid,profile,email,offline_access", Importance: Low, Travel: local,
		Doc: "The scopes that the console requests at a login, besides openid. Most providers issue a refresh token only for " +
			"offline_access. While this is not set, the console leaves out the scopes that the provider does not offer."},
	{Name: OIDCParametersKey, Type: List, Importance: Low, Travel: local,
		Doc: "More parameters for the console's authorization request, as NAME=VALUE separated by commas, such as audience=kafka."},
	{Name: OIDCListenerKey, Type: String, Importance: Low, Travel: local,
		Doc: "The listener whose OAUTHBEARER settings check the tokens of console users. Empty selects the first listener " +
			"with OAUTHBEARER."},
	{Name: OIDCIDTokenKey, Type: Bool, Default: "false", Importance: Medium, Travel: local,
		Doc: "Whether the console takes the user and the groups from the ID token of its own login, for providers whose access " +
			"tokens brokers cannot verify. It does not change which tokens the listeners and the schema registry accept."},
	{Name: OIDCClaimsKey, Type: List, Importance: Medium, Travel: local,
		Doc: "The claims that an ID token must have, as NAME=VALUE separated by commas, such as hd=example.com. Repeat a name to " +
			"accept any of several values. It needs " + OIDCIDTokenKey + "."},
}

// ConsoleOIDC holds the settings for single sign-on in the console.
type ConsoleOIDC struct {
	ClientID   string
	Secret     string // Secret is empty if SecretFile is set, and for a public client.
	SecretFile string
	Scopes     []string   // Scopes includes "openid".
	Parameters url.Values // Parameters are added to the authorization request.
	Listener   string     // Listener names the listener that checks the tokens.
	Tokens     Tokens     // Tokens holds that listener's settings, which name the provider and its CAs.
	// HasDefaultScopes is true if the operator has not chosen the Scopes.
	HasDefaultScopes bool
	// UsesIDToken is true if the user and the groups come from the ID token instead of the access token.
	UsesIDToken bool
	// RequiredClaims maps each claim that the ID token must have to its accepted values.
	RequiredClaims map[string][]string
}

// String returns only the client id, so that the secret is never printed.
func (o ConsoleOIDC) String() string { return "OIDC client " + o.ClientID }

// GoString returns only the client id, so that %#v does not reveal the secret.
func (o ConsoleOIDC) GoString() string { return o.String() }

// ownOIDCParameters lists the parameters of an authorization request on which the console's checks depend.
var ownOIDCParameters = []string{"client_id", "client_secret", "code_challenge", "code_challenge_method", "nonce", "redirect_uri",
	"request", "request_uri", "response_mode", "response_type", "scope", "state"}

// fillConsoleOIDC parses the settings for single sign-on into b. The listeners and their SASL settings must have
// been filled in.
func (b *Broker) fillConsoleOIDC(v map[string]Value) []*ValueError {
	if b.AdminListen == "" || b.AdminConsole == "off" {
		return nil
	}
	// A secret from a config provider may end with the line break of its file.
	o := &ConsoleOIDC{ClientID: v[OIDCClientIDKey].Text, Secret: strings.TrimSpace(v[OIDCSecretKey].Text),
		SecretFile: v[OIDCSecretFileKey].Text, Scopes: []string{"openid"}, Parameters: url.Values{}}
	switch {
	case o.ClientID == "" && o.Secret == "" && o.SecretFile == "":
		return nil
	case o.ClientID == "":
		return []*ValueError{{Key: OIDCClientIDKey, Cause: "the console has a client secret but no client id; set the id under which " +
			"the console is registered at the OIDC provider"}}
	case o.Secret != "" && o.SecretFile != "":
		return []*ValueError{{Key: OIDCSecretFileKey, Value: clip(o.SecretFile), Cause: OIDCSecretKey + " is set too; remove one of them"}}
	}
	for scope := range strings.FieldsSeq(strings.Join(v[OIDCScopesKey].List, " ")) { // Providers write scopes with spaces in between.
		if !slices.Contains(o.Scopes, scope) {
			o.Scopes = append(o.Scopes, scope)
		}
	}
	_, hasScopes := b.layers.static[OIDCScopesKey]
	o.HasDefaultScopes, o.UsesIDToken = !hasScopes, v[OIDCIDTokenKey].Bool
	for _, pair := range v[OIDCParametersKey].List {
		name, value, found := strings.Cut(pair, "=")
		switch {
		case !found || name == "" || o.Parameters.Has(name):
			return []*ValueError{{Key: OIDCParametersKey, Value: clip(name),
				Cause: "expected NAME=VALUE separated by commas, with each name once, such as audience=kafka,prompt=login"}}
		case slices.Contains(ownOIDCParameters, name):
			return []*ValueError{{Key: OIDCParametersKey, Value: name,
				Cause: "the console controls this parameter itself; remove it (scopes belong in " + OIDCScopesKey + ")"}}
		}
		o.Parameters.Set(name, value)
	}
	if refused := b.chooseOIDCListener(o, v[OIDCListenerKey].Text); refused != nil {
		return []*ValueError{refused}
	}
	if refused := o.requireClaims(v[OIDCClaimsKey]); refused != nil {
		return []*ValueError{refused}
	}
	b.ConsoleOIDC = o
	return nil
}

// requireClaims fills in RequiredClaims. UsesIDToken and Tokens must have been filled in.
func (o *ConsoleOIDC) requireClaims(v Value) *ValueError {
	refuse := func(cause string) *ValueError {
		return &ValueError{Key: OIDCClaimsKey, Value: clip(v.Text), Cause: cause}
	}
	if !o.UsesIDToken && len(v.List) > 0 {
		return refuse("the claims would not be checked, because the console uses access tokens; set " + OIDCIDTokenKey +
			"=true, or remove this setting")
	}
	o.RequiredClaims = map[string][]string{}
	for _, pair := range v.List {
		name, value, _ := strings.Cut(pair, "=")
		if name, value = strings.TrimSpace(name), strings.TrimSpace(value); name == "" || value == "" {
			return refuse("expected NAME=VALUE separated by commas, such as hd=example.com,hd=example.org")
		}
		o.RequiredClaims[name] = append(o.RequiredClaims[name], value)
	}
	// Any Google account can satisfy the other claims, such as email_verified.
	limitsAccounts := o.RequiredClaims["hd"] != nil || o.RequiredClaims["email"] != nil || o.RequiredClaims["sub"] != nil
	if o.UsesIDToken && isGoogle(o.Tokens.Issuer) && !limitsAccounts {
		return refuse("the issuer is Google, so every Google account could log in to the console; require your organization's " +
			"domain, as in hd=example.com")
	}
	return nil
}

func isGoogle(issuer string) bool {
	u, err := url.Parse(issuer)
	return err == nil && strings.EqualFold(u.Hostname(), "accounts.google.com")
}

// chooseOIDCListener fills in the listener that checks the console's tokens. `wanted` is the configured
// name, or empty for the first listener with OAUTHBEARER.
func (b *Broker) chooseOIDCListener(o *ConsoleOIDC, wanted string) *ValueError {
	at := slices.IndexFunc(b.Listeners, func(l Listener) bool {
		return (wanted == "" || strings.EqualFold(l.Name, wanted)) && slices.Contains(b.Login(l.Name).Mechanisms, kafka.OAuthBearer)
	})
	switch {
	case at < 0 && wanted != "":
		return &ValueError{Key: OIDCListenerKey, Value: clip(wanted),
			Cause: "no listener of that name has OAUTHBEARER in sasl.enabled.mechanisms; name a listener that has"}
	case at < 0:
		return &ValueError{Key: OIDCClientIDKey, Value: clip(o.ClientID), Cause: "the console checks tokens as a listener does, and " +
			"no listener accepts tokens; add OAUTHBEARER to sasl.enabled.mechanisms of a SASL listener, and set its " +
			"sasl.oauthbearer.jwks.endpoint.url, .expected.issuer and .expected.audience"}
	}
	l := b.Listeners[at]
	if RequiresStricterCert(l.TLS, b.AdminTLS) {
		return &ValueError{Key: OIDCListenerKey, Value: clip(wanted), Cause: fmt.Sprintf("listener %s requires a client certificate "+
			"as well as a token, and the console does not; name another listener, or give the admin listener the same "+
			"ssl.client.auth and truststore", l.Name)}
	}
	o.Listener, o.Tokens = l.Name, b.Login(l.Name).Tokens
	if !IsProviderURL(o.Tokens.Issuer) {
		return &ValueError{Key: "sasl.oauthbearer.expected.issuer", Value: clip(o.Tokens.Issuer), Cause: "for single sign-on (" +
			OIDCClientIDKey + "), the issuer must be the provider's URL, https://HOST/PATH; http is accepted for this machine only"}
	}
	return nil
}

// IsProviderURL reports whether secrets may be sent to the URL of an OIDC provider: the URL must use https, or http
// on this machine.
func IsProviderURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil {
		return false
	}
	return u.Scheme == "https" || u.Scheme == "http" && Endpoint{Host: u.Hostname()}.Loopback()
}

// RequiresStricterCert reports whether a Kafka listener requires a client certificate that an HTTP endpoint with
// the TLS settings `own` does not require.
func RequiresStricterCert(listener, own *TLS) bool {
	if listener == nil || listener.ClientAuth != ClientAuthRequired {
		return false
	}
	return own == nil || own.ClientAuth != ClientAuthRequired || !reflect.DeepEqual(listener.Truststore, own.Truststore)
}
