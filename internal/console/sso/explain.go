package sso

import (
	"cmp"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"holdfast/internal/config"
	"holdfast/internal/security/login"
)

const (
	refreshAdvice = "allow refresh tokens for the console's client at the provider, and name offline_access in " + config.OIDCScopesKey +
		" or, for Google, set " + config.OIDCParametersKey + "=access_type=offline,prompt=consent"
	clockAdvice = "Check the clocks of the broker and of the provider"
	// audienceAdvice says how to get an access token for the brokers. Providers differ in how a client asks for one.
	audienceAdvice = "Make the provider issue the token for the brokers: add an audience mapper in Keycloak, add the scope of the " +
		"brokers' API to " + config.OIDCScopesKey + " for Entra ID, use a custom authorization server in Okta, or set " +
		config.OIDCParametersKey + "=audience=NAME for Auth0. If the provider cannot do that, set " + config.OIDCIDTokenKey + "=true"
	keyAdvice = "If the provider has just changed its keys, try again in a minute. Otherwise check sasl.oauthbearer.jwks.endpoint.url"
)

var (
	errNoTicket = errors.New("this login was not begun in this browser, is already finished, or took more than ten minutes. " +
		"Log in again. If that fails too, allow cookies for the console")
	errForeignTicket = errors.New("this login began on another broker, or before this broker restarted. Log in again. " +
		"A load balancer in front of the console needs sticky sessions")
	errWrongState     = errors.New("the identity provider's response belongs to another login, because its state is wrong. Log in again")
	errReplayed       = errors.New("the identity provider's response was already used. Log in again")
	errNoRefreshToken = errors.New("your session has ended, because its token has expired and the identity provider issued no " +
		"refresh token. Log in again. For longer sessions, " + refreshAdvice)
	errNoNewIDToken = errors.New("the identity provider sent no new ID token. Log in again. For longer sessions, raise the " +
		"lifetime of ID tokens at the provider")
)

// refusedError is an error response of the provider (RFC 6749, sections 4.1.2.1 and 5.2).
type refusedError struct{ code, description string }

// adviceByCode says what to do about each error code of OAuth.
var adviceByCode = map[string]string{
	"access_denied":  "If you did not cancel the login, ask the provider's administrator to give you access to the console's client",
	"invalid_client": "Check " + config.OIDCClientIDKey + " and the client secret, which may have expired",
	"unauthorized_client": "Check the client secret, and allow the console's client the grants authorization_code and " +
		"refresh_token",
	"invalid_grant":           "Log in again",
	"invalid_scope":           "Allow the scopes for the console's client, or change " + config.OIDCScopesKey,
	"invalid_target":          "Check the resource in " + config.OIDCParametersKey,
	"consent_required":        "Ask the provider's administrator to grant consent for the console's client",
	"server_error":            "Try again later",
	"temporarily_unavailable": "Try again later",
}

// Error implements error.
func (e *refusedError) Error() string {
	said := strings.TrimSuffix(clip(e.code)+": "+clip(e.description), ": ")
	return fmt.Sprintf("the identity provider answered %q. %s", said,
		cmp.Or(adviceByCode[e.code], "Compare the client's settings at the provider with the broker's settings admin.console.oidc.*"))
}

// clip shortens text from the provider for a message.
func clip(text string) string {
	const bytesMax = 300
	if len(text) <= bytesMax {
		return text
	}
	return strings.ToValidUTF8(text[:bytesMax], "") + "..."
}

// explainConnection explains why a request got no response from the provider.
func explainConnection(err error) error {
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return fmt.Errorf("the broker does not trust the identity provider's certificate: %w. Name the provider's CA with the option "+
			"ssl.truststore.location in listener.name.NAME.oauthbearer.sasl.jaas.config", err)
	}
	return fmt.Errorf("the broker cannot reach the identity provider: %w. Try again later. If the provider is up, check the "+
		"broker's network, and HTTPS_PROXY in its environment", err)
}

// explainDiscovery explains why the provider's metadata could not be read.
func explainDiscovery(issuer string, err error) error {
	if _, unanswered := errors.AsType[*url.Error](err); unanswered {
		return explainConnection(err)
	}
	return fmt.Errorf("the identity provider's metadata at %s/.well-known/openid-configuration is unusable: %q. If the provider is "+
		"up, set sasl.oauthbearer.expected.issuer to exactly the issuer in its metadata, including any final slash",
		strings.TrimSuffix(issuer, "/"), clip(err.Error()))
}

// explainTokenRequest explains why the token endpoint issued no tokens. The result is a *refusedError only if the
// provider has refused the request, and not if the provider is failing or overloaded.
func explainTokenRequest(err error) error {
	if _, unanswered := errors.AsType[*url.Error](err); unanswered {
		return explainConnection(err)
	}
	answer, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return fmt.Errorf("the response of the identity provider's token endpoint is unusable: %q. Try again later", clip(err.Error()))
	}
	status := answer.Response.StatusCode
	if answer.ErrorCode == "" || status > http.StatusForbidden || answer.ErrorCode == "temporarily_unavailable" ||
		answer.ErrorCode == "server_error" {
		// The body is left out, because the error page of a proxy may repeat the request.
		return fmt.Errorf("the identity provider's token endpoint answered with status %d. Try again later, or check the "+
			"provider's log", status)
	}
	return &refusedError{code: answer.ErrorCode, description: answer.ErrorDescription}
}

// explainIDToken explains why package oidc has refused an ID token.
func explainIDToken(err error) error {
	if _, expired := errors.AsType[*oidc.TokenExpiredError](err); expired {
		return errors.New("the ID token has expired. " + clockAdvice)
	}
	if _, why, isUnchecked := strings.Cut(err.Error(), "fetching keys "); isUnchecked { // Package oidc does not wrap this error.
		return fmt.Errorf("the identity provider's keys cannot be read, so the ID token was not checked: %q. Try again later", clip(why))
	}
	return fmt.Errorf("the ID token is not valid: %s. The provider must sign it with a key that it publishes, for the client in %s",
		clip(err.Error()), config.OIDCClientIDKey)
}

// explainAccessToken adds advice to the error with which the listener has refused an access token. It reads the
// token's claims without verifying them, only to choose the advice.
func explainAccessToken(settings *config.ConsoleOIDC, token string, err error) error {
	rules, advice := settings.Tokens, "Check the settings sasl.oauthbearer.* of that listener, and the broker's clock"
	claims := unverifiedClaims(token)
	issuer, _ := claims["iss"].(string)
	user, _ := claims[rules.UserClaim].(string)
	audiences := login.AudiencesOf(claims)
	switch {
	case claims == nil:
		advice = "The token is opaque or encrypted, but brokers need a signed JWT. " + audienceAdvice
	case !slices.ContainsFunc(audiences, func(a string) bool { return slices.Contains(rules.Audiences, a) }):
		advice = fmt.Sprintf("The token's audience is %q, but sasl.oauthbearer.expected.audience is %q. %s",
			clip(strings.Join(audiences, ",")), strings.Join(rules.Audiences, ","), audienceAdvice)
	case issuer != rules.Issuer:
		advice = fmt.Sprintf("The token's issuer is %q, but sasl.oauthbearer.expected.issuer is %q. For Entra ID, set "+
			"requestedAccessTokenVersion to 2 in the manifest of the brokers' API", clip(issuer), rules.Issuer)
	case errors.Is(err, login.ErrUnknownKey):
		advice = keyAdvice
	case user == "":
		advice = "Add that claim to the access token at the provider, or change sasl.oauthbearer.sub.claim.name"
	}
	return fmt.Errorf("listener %s refuses the access token: %w. %s", settings.Listener, err, advice)
}

// explainRefusedIDToken is like explainAccessToken, for an ID token that identifies the user.
func explainRefusedIDToken(settings *config.ConsoleOIDC, token string, err error) error {
	advice := "Check " + config.OIDCClientIDKey + ", and the settings sasl.oauthbearer.* of listener " + settings.Listener
	switch {
	case errors.Is(err, login.ErrRequiredClaim):
		advice = "Log in with your organization's account, or ask an administrator to check " + config.OIDCClaimsKey
	case errors.Is(err, login.ErrUnverifiedEmail):
		advice = "Verify your address at the provider, or ask an administrator to check sasl.oauthbearer.sub.claim.name and " +
			config.OIDCClaimsKey
	case errors.Is(err, login.ErrUnknownKey):
		advice = keyAdvice
	case unverifiedClaims(token)[settings.Tokens.UserClaim] == nil:
		advice = "Add the user's claim to the ID token at the provider, or change sasl.oauthbearer.sub.claim.name"
	}
	return fmt.Errorf("the console refuses the ID token: %w. %s", err, advice)
}

// unverifiedClaims returns the claims of a signed JWT, or nil for any other token.
func unverifiedClaims(token string) (claims map[string]any) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return nil
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil {
		return nil
	}
	return claims
}
