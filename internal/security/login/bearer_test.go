package login_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"holdfast/internal/security/login"
)

// issuer signs tokens with one key.
type issuer struct {
	key *ecdsa.PrivateKey
	id  string
}

func newIssuer(t testing.TB, id string) issuer {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return issuer{key, id}
}

func (i issuer) public() jose.JSONWebKey {
	return jose.JSONWebKey{Key: i.key.Public(), KeyID: i.id, Algorithm: "ES256", Use: "sig"}
}

func (i issuer) sign(t testing.TB, claims map[string]any) string {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: i.key, KeyID: i.id}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	token, err := jwt.Signed(signer).Claims(claims).Serialize()
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func keySet(t testing.TB, keys ...jose.JSONWebKey) login.KeySet {
	text, err := json.Marshal(jose.JSONWebKeySet{Keys: keys})
	if err != nil {
		t.Fatal(err)
	}
	set, err := login.ParseKeys(text)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func TestJudge(t *testing.T) {
	good, other := newIssuer(t, "a"), newIssuer(t, "a")
	now := time.Unix(1_800_000_000, 0)
	keys := keySet(t, good.public())
	rules := login.TokenRules{Audiences: []string{"kafka", "logs"}, Issuer: "https://id", UserClaim: "sub", Skew: 30 * time.Second}
	claims := func(change ...any) map[string]any {
		c := map[string]any{"iss": "https://id", "aud": []string{"x", "kafka"}, "sub": "alice", "exp": now.Unix() + 60, "iat": now.Unix()}
		for i := 0; i < len(change); i += 2 {
			if c[change[i].(string)] = change[i+1]; change[i+1] == nil {
				delete(c, change[i].(string))
			}
		}
		return c
	}
	unsigned := strings.Split(good.sign(t, claims()), ".")
	symmetric, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: []byte(strings.Repeat("k", 32))}, nil)
	if err != nil {
		t.Fatal(err)
	}
	byPassword, _ := jwt.Signed(symmetric).Claims(claims()).Serialize()
	for what, c := range map[string]struct{ token, want string }{
		"good":                      {good.sign(t, claims()), ""},
		"one audience":              {good.sign(t, claims("aud", "logs")), ""},
		"a clock that is behind":    {good.sign(t, claims("exp", now.Unix()-20)), ""},
		"too old":                   {good.sign(t, claims("exp", now.Unix()-40)), "expired"},
		"too young":                 {good.sign(t, claims("nbf", now.Unix()+40)), "not valid yet"},
		"without an end":            {good.sign(t, claims("exp", nil)), "no end"},
		"for others":                {good.sign(t, claims("aud", "mail")), "audience"},
		"for nobody":                {good.sign(t, claims("aud", nil)), "audience"},
		"for a client, without aud": {good.sign(t, claims("aud", nil, "client_id", "logs")), ""},
		"for another client":        {good.sign(t, claims("aud", nil, "client_id", "mail")), "audience"},
		"of our client for others":  {good.sign(t, claims("aud", "mail", "client_id", "logs")), "audience"},
		"of our client for nobody":  {good.sign(t, claims("aud", []string{}, "client_id", "logs")), "audience"},
		"another issuer":            {good.sign(t, claims("iss", "https://evil")), "issuer"},
		"no user":                   {good.sign(t, claims("sub", nil)), "names no user"},
		"a number for a user":       {good.sign(t, claims("sub", 7)), ""},
		"another key, same id":      {other.sign(t, claims()), "signature"},
		"an unknown key":            {issuer{other.key, "b"}.sign(t, claims()), "not in the key set"},
		"no signature":              {unsigned[0] + "." + unsigned[1] + ".", "signature"},
		"the algorithm none":        {"eyJhbGciOiJub25lIn0." + unsigned[1] + ".", "not a signed token"},
		"signed by a shared secret": {byPassword, "not a signed token"},
		"nonsense":                  {"hello", "not a signed token"},
	} {
		who, err := rules.Validate(c.token, keys, now)
		if what == "a number for a user" {
			if err == nil {
				t.Errorf("%s: %+v", what, who)
			}
			continue
		}
		if c.want == "" && (err != nil || who.Principal != "User:alice" || who.Expires.IsZero()) || c.want != "" &&
			(err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %+v, %v", what, who, err)
		}
		if err != nil && strings.Contains(err.Error(), unsigned[1]) {
			t.Errorf("%s: the error has the token: %v", what, err)
		}
	}
}

// A JWK must parse to the same key with base64 padding, with the standard base64 alphabet, and with leading zeros.
func TestParseKeys_Padded(t *testing.T) {
	good := newIssuer(t, "a")
	point, err := good.key.PublicKey.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	rules := login.TokenRules{Audiences: []string{"kafka"}, UserClaim: "sub"}
	token := good.sign(t, map[string]any{"aud": "kafka", "sub": "alice", "exp": 100})
	for what, write := range map[string]func([]byte) string{
		"with =":             base64.URLEncoding.EncodeToString,
		"the other alphabet": base64.StdEncoding.EncodeToString,
		"a zero in front":    func(b []byte) string { return base64.RawURLEncoding.EncodeToString(append([]byte{0}, b...)) },
	} {
		keys, err := login.ParseKeys(fmt.Appendf(nil, `{"keys":[{"kty":"EC","crv":"P-256","kid":"a","x5t":"a","x":%q,"y":%q},
			{"kty":"RSA","e":%q,"n":%q}]}`, write(point[1:33]), write(point[33:]),
			write([]byte{3}), write([]byte(strings.Repeat("\xff", 256)))))
		if _, refused := rules.Validate(token, keys, time.Unix(50, 0)); err != nil || refused != nil || keys.Len() != 2 {
			t.Errorf("%s: %d keys, %v, %v", what, keys.Len(), err, refused)
		}
	}
}

func TestParseKeys(t *testing.T) {
	good := newIssuer(t, "a")
	secret := jose.JSONWebKey{Key: []byte("0123456789abcdef0123456789abcdef"), KeyID: "s"}
	private := jose.JSONWebKey{Key: good.key, KeyID: "p"}
	if set := keySet(t, good.public(), secret, private); set.Len() != 1 {
		t.Errorf("%d keys of one public one and two others", set.Len())
	}
	for _, text := range []string{"", "{}", `{"keys":[]}`, `{"keys":[{"kty":"new"}]}`, `{"keys":[` + strings.Repeat("{},", 100) + `{}]}`} {
		if _, err := login.ParseKeys([]byte(text)); err == nil {
			t.Errorf("%.40s: taken", text)
		}
	}
}

func TestBearer(t *testing.T) {
	judge := func(token string) (login.Identity, error) {
		if token != "a.b-c_d" {
			return login.Identity{}, errors.New("unknown")
		}
		return login.Identity{Principal: "User:al,ice"}, nil
	}
	for _, c := range []struct {
		message string
		ok      bool
		reply   string
	}{
		{"n,,\x01auth=Bearer a.b-c_d\x01\x01", true, ""},
		{"n,a=al=2Cice,\x01x=y\x01auth=bearer  a.b-c_d\x01z=\x01\x01", true, ""},
		{"n,a=bob,\x01auth=Bearer a.b-c_d\x01\x01", false, ""},
		{"n,,\x01auth=Bearer other\x01\x01", false, `{"status":"invalid_token"}`},
		{"n,,\x01auth=Basic a.b-c_d\x01\x01", false, ""},
		{"n,,\x01auth=Bearer a.b-c_d\x01auth=Bearer a.b-c_d\x01\x01", false, ""},
		{"n,,\x01auth=Bearer a.b-c_d\x01", false, ""}, {"n,,\x01\x01", false, ""}, {"", false, ""}, {"\x01", false, ""},
	} {
		x := login.NewBearer(judge)
		reply, done, err := x.Step([]byte(c.message))
		if done != c.ok || string(reply) != c.reply || !done && c.reply == "" && err == nil {
			t.Errorf("%q: %q, %v, %v", c.message, reply, done, err)
		}
		if _, done, err := x.Step([]byte("\x01")); done || err == nil {
			t.Errorf("%q: a second message is taken", c.message)
		}
	}
}

func FuzzParseKeys(f *testing.F) {
	good := newIssuer(f, "a")
	text, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{good.public(), {Key: []byte("0123456789abcdef"), KeyID: "s"}}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Add([]byte(`{"keys":[{"kty":"RSA","n":"AQAB","e":"AQAB"},{"kty":"EC","crv":"P-256","x":"","y":""}]}`))
	f.Add([]byte(`{"keys":[{"kty":"OKP","crv":"Ed25519","x":"AA"}]}`))
	rules := login.TokenRules{Audiences: []string{"kafka"}, UserClaim: "sub"}
	token := good.sign(f, map[string]any{"sub": "x", "aud": "kafka", "exp": 1})
	if set, err := login.ParseKeys(text); err != nil || set.Len() != 1 {
		f.Fatalf("a public and a secret key are read as %d keys, want the public one: %v", set.Len(), err)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		set, err := login.ParseKeys(text)
		if (err == nil) != (set.Len() > 0) || set.Len() > 100 {
			t.Errorf("%d keys, %v", set.Len(), err)
		}
		_, _ = rules.Validate(token, set, time.Unix(0, 0)) // no parsed key may cause a panic
	})
}

func FuzzBearer(f *testing.F) {
	good := newIssuer(f, "a")
	keys := keySet(f, good.public())
	rules := login.TokenRules{Audiences: []string{"kafka"}, Issuer: "i", UserClaim: "sub"}
	f.Add([]byte("n,a=x=2C,\x01auth=Bearer " + newIssuer(f, "a").sign(f, map[string]any{"sub": "x"}) + "\x01a=b\x01\x01"))
	f.Add([]byte("n,,\x01auth=Bearer e30.e30.\x01\x01"))
	f.Fuzz(func(t *testing.T, message []byte) {
		x := login.NewBearer(func(token string) (login.Identity, error) { return rules.Validate(token, keys, time.Unix(0, 0)) })
		if _, done, _ := x.Step(message); done {
			t.Errorf("%q: logged in as %v", message, x.Identity())
		}
	})
}
