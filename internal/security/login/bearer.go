package login

import (
	"errors"
	"strings"
	"unicode/utf8"
)

// Bearer is the server side of one OAUTHBEARER authentication (RFC 7628), in which the client presents a token
// signed by an identity provider.
type Bearer struct {
	validate func(token string) (Identity, error)
	who      Identity
	failed   error
	finished bool
}

// NewBearer starts an OAUTHBEARER authentication. `judge` validates a token and returns the identity in the token.
// Its errors are logged but not sent to the client.
func NewBearer(judge func(token string) (Identity, error)) *Bearer { return &Bearer{validate: judge} }

// separator is the byte that delimits the key-value pairs of an OAUTHBEARER message.
const separator = "\x01"

// Step implements Exchange. For a rejected token, Step first replies with an error status, as RFC 7628 requires,
// and returns the error only after the client has acknowledged that reply.
func (b *Bearer) Step(message []byte) (reply []byte, done bool, err error) {
	switch {
	case b.finished:
		return nil, false, errFinished
	case b.failed != nil:
		b.finished = true
		return nil, false, b.Refused()
	}
	as, token, ok := readBearer(string(message))
	if !ok {
		b.finished = true
		return nil, false, &RefusedError{Why: "the message is not one of OAUTHBEARER"}
	}
	if b.who, err = b.validate(token); err != nil {
		b.failed = err
		return []byte(`{"status":"invalid_token"}`), false, nil
	}
	b.finished = true
	if name := strings.TrimPrefix(string(b.who.Principal), "User:"); as != "" && as != name {
		return nil, false, otherAuthorizationID(name)
	}
	return []byte{}, true, nil
}

// Refused returns the reason why Step rejected the token, or nil if no token has been rejected. Callers need it
// because some clients disconnect before the final Step, which would return the error.
func (b *Bearer) Refused() *RefusedError {
	if b.failed == nil {
		return nil
	}
	return &RefusedError{ClientMessage: `{"status":"invalid_token"}`, Why: b.failed.Error()}
}

// Identity implements Exchange.
func (b *Bearer) Identity() Identity { return b.who }

// tokenChars lists the characters that a bearer token may contain.
const tokenChars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_."

// readBearer returns the authorization id and the token of an OAUTHBEARER message. The format is
// n,a=NAME,^Aauth=Bearer TOKEN^AKEY=VALUE^A^A, where ^A is the byte 0x01. SASL extensions are ignored.
func readBearer(message string) (as, token string, ok bool) {
	header, rest, found := strings.Cut(message, separator)
	if !found || !utf8.ValidString(message) || !strings.HasSuffix(rest, separator+separator) {
		return "", "", false
	}
	as, isGS2 := strings.CutPrefix(header, "n,")
	as, ended := strings.CutSuffix(as, ",")
	if !isGS2 || !ended || strings.Contains(as, ",") {
		return "", "", false
	}
	if as != "" {
		if as, found = strings.CutPrefix(as, "a="); !found {
			return "", "", false
		}
		as = strings.NewReplacer("=2C", ",", "=3D", "=").Replace(as)
	}
	for pair := range strings.SplitSeq(rest, separator) {
		value, isAuth := strings.CutPrefix(pair, "auth=")
		if !isAuth {
			continue
		}
		scheme, text, _ := strings.Cut(value, " ")
		text = strings.TrimLeft(text, " ")
		if token != "" || !strings.EqualFold(scheme, "bearer") || text == "" || strings.Trim(text, tokenChars) != "" {
			return "", "", false
		}
		token = text
	}
	return as, token, token != ""
}

// ErrUnknownKey means that a token is signed with a key that is not in the key set. The identity provider may have
// added the key recently.
var ErrUnknownKey = errors.New("the key that signed the token is not in the key set")
