package login

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"holdfast/internal/config"
)

// keysMax is the maximum number of keys in a JSON Web Key Set.
const keysMax = 100

// KeySet holds the public keys with which token signatures are verified.
type KeySet struct{ keys []jose.JSONWebKey }

// ParseKeys parses a JSON Web Key Set. It skips keys that are unsupported or not meant for signatures. It also
// skips symmetric and private keys, because any reader of the set could forge tokens with them.
func ParseKeys(text []byte) (KeySet, error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(text, &set); err != nil {
		return KeySet{}, fmt.Errorf("not a JSON Web Key Set: %w", err)
	}
	if len(set.Keys) > keysMax {
		return KeySet{}, fmt.Errorf("%d keys, at most %d", len(set.Keys), keysMax)
	}
	var s KeySet
	for _, raw := range set.Keys {
		var k jose.JSONWebKey
		if k.UnmarshalJSON(normalizeJWK(raw)) == nil && k.IsPublic() && k.Valid() && (k.Use == "" || k.Use == "sig") {
			s.keys = append(s.keys, k)
		}
	}
	if len(s.keys) == 0 {
		return KeySet{}, errors.New("no key that could sign tokens: expected public RSA, elliptic-curve or Ed25519 keys")
	}
	return s, nil
}

// Len returns the number of keys in the set.
func (s KeySet) Len() int { return len(s.keys) }

// algorithms lists the accepted signature algorithms, which are all asymmetric. Accepting HMAC would let an
// attacker sign tokens with the public key.
var algorithms = []jose.SignatureAlgorithm{jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256,
	jose.ES384, jose.ES512, jose.EdDSA}

// TokenRules holds the conditions that an OAUTHBEARER token must meet.
type TokenRules struct {
	Audiences []string // A token must have one of the Audiences in its "aud" claim, or in "client_id" if it has no "aud".
	Issuer    string
	UserClaim string // the claim that holds the user name
	// GroupsClaim is the claim that holds the user's groups. If it is empty, the groups of every user are unknown.
	GroupsClaim string
	// GroupsOptional is true if a token without the claim GroupsClaim means that the user is in no group.
	GroupsOptional bool
	Skew           time.Duration

	idToken *config.ConsoleOIDC // idToken is nil unless the rules are for the ID tokens of this console.
}

// ListenerRules returns the rules of a listener with the given settings.
func ListenerRules(t config.Tokens) TokenRules {
	return TokenRules{Audiences: t.Audiences, Issuer: t.Issuer, UserClaim: t.UserClaim, GroupsClaim: t.GroupsClaim,
		GroupsOptional: t.GroupsOptional, Skew: t.Skew}
}

// Validate verifies a token's signature and claims, and returns the identity in the token. Errors never quote the
// token.
func (r *TokenRules) Validate(token string, keys KeySet, now time.Time) (Identity, error) {
	parsed, err := jwt.ParseSigned(token, algorithms)
	if err != nil || len(parsed.Headers) != 1 {
		return Identity{}, errors.New("not a signed token, or signed in a way that is not accepted")
	}
	var standard jwt.Claims
	var all map[string]any
	if err := verify(parsed, keys, &standard, &all); err != nil {
		return Identity{}, err
	}
	if standard.Expiry == nil {
		return Identity{}, errors.New("the token has no end (exp)")
	}
	standard.Audience = AudiencesOf(all)
	if _, has := all["aud"]; !has && !slices.ContainsFunc(r.Audiences, standard.Audience.Contains) {
		return Identity{}, errors.New("the token does not count here: it has no audience (aud), and no client_id that is in " +
			"sasl.oauthbearer.expected.audience")
	}
	if err := standard.ValidateWithLeeway(jwt.Expected{Issuer: r.Issuer, AnyAudience: r.Audiences, Time: now}, r.Skew); err != nil {
		return Identity{}, fmt.Errorf("the token does not count here: %w", err)
	}
	name, _ := all[r.UserClaim].(string)
	if name == "" || len(name) > userMax {
		return Identity{}, fmt.Errorf("the token names no user in its claim %q", r.UserClaim)
	}
	if r.idToken != nil {
		if err := r.checkIDToken(all, name); err != nil {
			return Identity{}, err
		}
	}
	who := principalOf(name)
	return Identity{Principal: who, DisplayName: DisplayNameOf(all, who), Groups: groupsOf(all, r.GroupsClaim, r.GroupsOptional),
		Expires: standard.Expiry.Time().Add(r.Skew)}, nil
}

// AudiencesOf returns the audiences in a token's claims. Access tokens from Amazon Cognito have no "aud" claim, and
// name their audience in "client_id".
func AudiencesOf(claims map[string]any) []string {
	claim, has := claims["aud"]
	if client, _ := claims["client_id"].(string); !has && client != "" {
		return []string{client}
	}
	return stringsOf(claim)
}

// stringsOf returns the strings in a claim that is a string or an array.
func stringsOf(claim any) (values []string) {
	list, isList := claim.([]any)
	if !isList {
		list = []any{claim}
	}
	for _, item := range list {
		if name, ok := item.(string); ok {
			values = append(values, name)
		}
	}
	return values
}

// verify checks the token's signature against the key set, and decodes the payload into `claims`. It returns
// ErrUnknownKey if no key matches the token's key id and algorithm.
func verify(t *jwt.JSONWebToken, keys KeySet, claims ...any) error {
	id, found := t.Headers[0].KeyID, false
	for _, k := range keys.keys {
		if id != "" && k.KeyID != id || k.Algorithm != "" && k.Algorithm != t.Headers[0].Algorithm {
			continue
		}
		found = true
		if t.Claims(k.Key, claims...) == nil {
			return nil
		}
	}
	if !found {
		return ErrUnknownKey
	}
	return errors.New("the signature of the token is wrong")
}
