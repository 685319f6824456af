package login

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/config"
)

// These errors refuse the account behind a valid ID token.
var (
	ErrRequiredClaim   = errors.New("a required claim is missing or has another value")
	ErrUnverifiedEmail = errors.New("the login depends on an e-mail address that the provider has not verified (email_verified)")
)

// ForConsole returns the rules for the token that identifies a user of the console. Those are the listener's rules r,
// unless the console uses ID tokens. Apply them only to a token that the console has received from the provider.
func (r *TokenRules) ForConsole(o *config.ConsoleOIDC) TokenRules {
	rules := *r
	if o.UsesIDToken {
		rules.Audiences, rules.idToken = []string{o.ClientID}, o
	}
	return rules
}

// checkIDToken checks the claims of an ID token whose signature, issuer, audience and expiry are valid.
func (r *TokenRules) checkIDToken(claims map[string]any, user string) error {
	if party, has := claims["azp"]; has && party != r.idToken.ClientID || claims["aud"] == nil {
		return errors.New("the token was not issued to the console's client (aud, azp)")
	}
	for _, name := range slices.Sorted(maps.Keys(r.idToken.RequiredClaims)) {
		isAccepted := func(value string) bool { return slices.Contains(r.idToken.RequiredClaims[name], value) }
		claim := claimAt(claims, name)
		if truth, isBool := claim.(bool); isBool {
			claim = fmt.Sprint(truth)
		}
		if !slices.ContainsFunc(stringsOf(claim), isAccepted) {
			return fmt.Errorf("%w: %s", ErrRequiredClaim, name)
		}
	}
	// Another claim can repeat the address, as where people register with their address as the user name. Amazon
	// Cognito writes email_verified as a string.
	email, _ := claims["email"].(string)
	verified, isStated := claims["email_verified"]
	reliesOnEmail := r.UserClaim == "email" || r.idToken.RequiredClaims["email"] != nil
	if (reliesOnEmail || isStated && strings.EqualFold(user, email)) && fmt.Sprint(verified) != "true" {
		return ErrUnverifiedEmail
	}
	return nil
}
